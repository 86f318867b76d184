package web

import (
	"context"
	"encoding/json"
	"errors"
	"time"
)

// answerTimeout bounds an answer, because the other questions of the same node wait for it.
const answerTimeout = 2 * time.Second

// question is a question to the console of another node. Nodes of different versions exchange it as JSON, so the fields of
// question and answer keep their meaning.
type question struct {
	Counts  *span `json:"counts,omitempty"`
	Routes  bool  `json:"routes,omitempty"`
	Figures bool  `json:"figures,omitempty"`
}

// answer has the field of its question, or an error.
type answer struct {
	Counts  []*counts `json:"counts,omitempty"`
	Routes  []Route   `json:"routes,omitempty"`
	Figures *figures  `json:"figures,omitempty"`
	Error   string    `json:"error,omitempty"`
}

func (q question) encode() []byte {
	text, _ := json.Marshal(q) // never fails for these types
	return text
}

// Answer answers a question that the console of another node has passed to Node.Ask.
func (c *Console) Answer(text []byte) []byte {
	a, err := c.answer(text)
	if err != nil {
		a = answer{Error: err.Error()}
	}
	out, _ := json.Marshal(a) // never fails for these types
	return out
}

func (c *Console) answer(text []byte) (answer, error) {
	var q question
	err := json.Unmarshal(text, &q)
	switch {
	case err == nil && q.Counts != nil && q.Counts.Steps >= 0 && q.Counts.Steps <= maxSteps && q.Counts.Age >= 0 && q.Counts.Age <= time.Hour:
		return answer{Counts: c.history.during(time.Now(), *q.Counts)}, nil
	case err == nil && q.Figures:
		return answer{Figures: c.ownFigures()}, nil
	case err == nil && q.Routes:
		ctx, cancel := context.WithTimeout(c.closed, answerTimeout)
		defer cancel()
		routes, err := c.cfg.Node.Routes(ctx)
		return answer{Routes: routes}, err
	}
	return answer{}, errors.New("it does not understand the question")
}

// decodeAnswer returns an answer, or the reason why the node has given none.
func decodeAnswer(text []byte) (a answer, err error) {
	if json.Unmarshal(text, &a) != nil {
		return answer{}, errors.New("it is starting, or runs an older version")
	}
	if a.Error != "" {
		return answer{}, errors.New(message(a.Error))
	}
	return a, nil
}
