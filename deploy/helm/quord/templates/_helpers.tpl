{{/* The name of all objects. Kubernetes adds up to 11 characters in labels, which have at most 63. */}}
{{- define "quord.name" -}}
{{- ternary .Release.Name (printf "%s-quord" .Release.Name) (contains "quord" .Release.Name) | trunc 52 | trimSuffix "-" -}}
{{- end -}}

{{- define "quord.selector" -}}
{app.kubernetes.io/name: quord, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
{{- end -}}

{{- define "quord.metadata" -}}
namespace: {{ .Release.Namespace | quote }}
labels: {{ include "quord.selector" . }}
{{- end -}}

{{/* The domain of the pods. It is complete, because clients in other namespaces are told these names. */}}
{{- define "quord.domain" -}}
{{ include "quord.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "quord.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion | toString | replace "+" "_") | quote }}
{{- end -}}

{{- define "quord.secret" -}}
{{ .Values.existingSecret | default (include "quord.name" .) }}
{{- end -}}

{{/* The pods that create the cluster. The list stays the same when the cluster grows, so no pod restarts. */}}
{{- define "quord.join" -}}
{{- if lt (int .Values.replicaCount) (int .Values.initialNodes) -}}
{{- fail "replicaCount is below initialNodes: set both for a new cluster of fewer than three nodes" -}}
{{- end -}}
{{- range $i := until (int .Values.initialNodes) -}}
{{ if $i }},{{ end }}{{ include "quord.name" $ }}-{{ $i }}.{{ include "quord.domain" $ }}:16379
{{- end -}}
{{- end -}}

{{/* A volume as JSON, from a list: its name, a Secret, and the keys to show. The Secret of an authority may also have its private key. */}}
{{- define "quord.secretVolume" -}}
{{- $items := list -}}
{{- range slice . 2 -}}
{{- $items = append $items (dict "key" . "path" .) -}}
{{- end -}}
{{ toJson (dict "name" (index . 0) "secret" (dict "secretName" (index . 1) "items" $items)) }}
{{- end -}}

{{/* The variable for a key of the settings. */}}
{{- define "quord.variable" -}}
QUORD_{{ . | upper | replace "-" "_" }}
{{- end -}}

{{/*
The names of the Service for the nodes' certificates, and those of the setting tls-name. It is empty if the user's values may bring
a certificate or other names: a node refuses tls-name beside tls-cert.
*/}}
{{- define "quord.tlsNames" -}}
{{- $service := printf "%s.%s" (include "quord.name" .) .Release.Namespace -}}
{{- $names := list (include "quord.name" .) $service (printf "%s.svc" $service) (printf "%s.svc.%s" $service .Values.clusterDomain) -}}
{{- if (.Values.tls | default dict).clientCASecret -}}
{{- /* Verbs in another pod need TLS then, and the manual gives them this short name. */ -}}
{{- $names = append $names (printf "$(POD_NAME).%s-peers" (include "quord.name" .)) -}}
{{- end -}}
{{- $given := list -}}
{{- range $name, $value := .Values.settings -}}
{{- if ne (include "quord.variable" $name) "QUORD_TLS_NAME" -}}
{{- $given = append $given (include "quord.variable" $name) -}}
{{- else if $value -}}
{{- $names = append $names $value -}}
{{- end -}}
{{- end -}}
{{- range .Values.extraEnv -}}
{{- $given = append $given .name -}}
{{- end -}}
{{- if not (or (has "QUORD_TLS_CERT" $given) (has "QUORD_TLS_NAME" $given) (has "QUORD_CONFIG" $given)) -}}
{{ join "," $names }}
{{- end -}}
{{- end -}}

{{/*
The size of a volume. Kubernetes refuses to change it in a StatefulSet, so an upgrade to another size stops here, and names the way.
Sizes are compared by value, because Kubernetes stores 1024Gi as 1Ti.
*/}}
{{- define "quord.storageSize" -}}
{{- $size := toString .Values.storage.size -}}
{{- $name := include "quord.name" . -}}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "volumeClaimTemplates" list) -}}
{{- $installed := .spec.resources.requests.storage -}}
{{- $old := include "quord.bytes" $installed | int64 -}}
{{- $new := include "quord.bytes" $size | int64 -}}
{{- if and $old $new (lt $new $old) -}}
{{- fail (printf "storage.size is %s, but the volumes have %s and cannot shrink" $size $installed) -}}
{{- else if and $old $new (gt $new $old) -}}
{{- $kubectl := printf "kubectl -n %s" $.Release.Namespace -}}
{{- $claims := printf "$(%s get pvc -o name -l app.kubernetes.io/name=quord,app.kubernetes.io/instance=%s)" $kubectl $.Release.Name -}}
{{- $patch := printf `%s patch %s -p '{"spec":{"resources":{"requests":{"storage":"%s"}}}}'` $kubectl $claims $size -}}
{{- $orphan := printf "%s delete statefulset %s --cascade=orphan" $kubectl $name -}}
{{- fail (printf "to enlarge the volumes from %s to %s, run these commands, and then this upgrade again. The pods go on running.\n  %s &&\n  %s" $installed $size $patch $orphan) -}}
{{- end -}}
{{- end -}}
{{- $size -}}
{{- end -}}

{{/* The bytes of a quantity such as 10Gi, or 0 if it has a rare unit. */}}
{{- define "quord.bytes" -}}
{{- $units := dict "" 1 "M" 1e6 "G" 1e9 "T" 1e12 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 -}}
{{- $number := regexFind "^[0-9.]*" . -}}
{{- mulf $number (get $units (trimPrefix $number .) | default 0) | int64 -}}
{{- end -}}
