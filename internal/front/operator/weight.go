package operator

import (
	"context"
	"errors"
	"strconv"
	"strings"
)

// maxWeight is that of the flag --weight.
const maxWeight = 100

const allowedWeights = "NODE=NUMBER, with the first digits of a node's id and a number above 0, up to 100"

var memberWeight = clusterSetting{
	name: "weight", allowed: allowedWeights,
	valid: func(value []byte) bool { _, _, err := ParseWeight(string(value)); return err == nil },
	change: func(c call, ctx context.Context, value []byte, dryRun bool) (string, error) {
		node, weight, err := ParseWeight(string(value))
		if err != nil {
			return "", err
		}
		return c.cfg.Node.SetWeight(ctx, node, weight, dryRun)
	},
}

// ParseWeight returns the parts of a value of the setting weight.
func ParseWeight(value string) (node string, weight float64, err error) {
	node, number, _ := strings.Cut(value, "=")
	weight, err = strconv.ParseFloat(number, 64)
	if err != nil || !(weight > 0 && weight <= maxWeight) || node == "" || strings.Trim(node, "0123456789abcdefABCDEF") != "" {
		return "", 0, errors.New("want " + allowedWeights)
	}
	return node, weight, nil
}
