{{- /* With fewer than three nodes, none is ever expendable, and with fewer than three replicas hardly any. */ -}}
{{- $waits := ge (int .Values.replicaCount) 3 -}}
{{- $stays := and $waits (ge (int (dig "replicas" 3 (.Values.settings | default dict))) 3) (gt (int .Values.stopWaitSeconds) 0) -}}
{{- /* `helm upgrade --reuse-values` brings no default for a value that the installed chart lacks. */ -}}
{{- $needed := ternary .Values.neededWaitSeconds 86400 (hasKey .Values "neededWaitSeconds") -}}
{{- $tls := .Values.tls | default dict -}}
{{- $tlsNames := include "quord.tlsNames" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "quord.name" . }}
  {{- include "quord.metadata" . | nindent 2 }}
spec:
  serviceName: {{ include "quord.name" . }}-peers
  replicas: {{ .Values.replicaCount }}
  # No node is ready before a majority runs, or in a new cluster all initial ones. With this policy an update deletes a pod although another one is down, so the hook
  # preStop keeps its node running.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{ include "quord.selector" . }}
  template:
    metadata:
      labels: {{ include "quord.selector" . }}
      annotations: {{ toJson .Values.podAnnotations }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      # A node takes at most 30 s to stop.
      terminationGracePeriodSeconds: {{ add (max .Values.stopWaitSeconds (ternary $needed 0 $stays)) 45 }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
          - topologyKey: kubernetes.io/hostname
            labelSelector:
              matchLabels: {{ include "quord.selector" . }}
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            podAffinityTerm:
              topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{ include "quord.selector" . }}
          {{- end }}
      topologySpreadConstraints:
      - topologyKey: topology.kubernetes.io/zone
        maxSkew: 1
        whenUnsatisfiable: ScheduleAnyway
        labelSelector:
          matchLabels: {{ include "quord.selector" . }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      priorityClassName: {{ .Values.priorityClassName | quote }}
      imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
      containers:
      - name: quord
        image: {{ include "quord.image" . }}
        imagePullPolicy: {{ .Values.image.pullPolicy }}
        args:
        - serve
        - --advertise=$(POD_NAME).{{ include "quord.domain" . }}
        - --init
        - --join={{ include "quord.join" . }}
        env:
        - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
        - {name: QUORD_PASSWORD, valueFrom: {secretKeyRef: {name: {{ include "quord.secret" . | quote }}, key: password}}}
        - {name: QUORD_TOKEN, valueFrom: {secretKeyRef: {name: {{ include "quord.secret" . | quote }}, key: token}}}
        {{- if not (hasKey .Values.settings "zone") }}
        # Empty unless Kubernetes copies this label of the machine to the pod.
        - {name: QUORD_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
        {{- end }}
        {{- if $tlsNames }}
        - {name: QUORD_TLS_NAME, value: {{ quote $tlsNames }}}
        {{- end }}
        {{- if $tls.clientCASecret }}
        - {name: QUORD_TLS_CLIENT_CA, value: /tls/client-ca/ca.crt}
        {{- end }}
        {{- range $name, $value := .Values.settings }}
        {{- if not (and $tlsNames (eq (include "quord.variable" $name) "QUORD_TLS_NAME")) }}
        - {name: {{ include "quord.variable" $name }}, value: {{ ternary $value (toJson $value) (kindIs "string" $value) | replace "$" "$$" | quote }}}
        {{- end }}
        {{- end }}
        {{- range .Values.extraEnv }}
        - {{ toJson . }}
        {{- end }}
        ports:
        - {name: redis, containerPort: 6379}
        - {name: http, containerPort: 7379}
        - {name: cluster, containerPort: 8379}
        - {name: peer, containerPort: 16379}
        - {name: sentinel, containerPort: 26379}
        - {name: failover, containerPort: 27379}
        # A pod has started when its replicas have caught up, so an update waits for that. A new node may copy data for
        # hours, and a restart would not help it: the limit is a day.
        startupProbe:
          httpGet: {path: /readyz, port: http}
          periodSeconds: 2
          timeoutSeconds: 5
          failureThreshold: 43200
          terminationGracePeriodSeconds: 45
        readinessProbe:
          httpGet: {path: /servingz, port: http}
          periodSeconds: 2
          timeoutSeconds: 2
          failureThreshold: 2
        # A node that hangs answers neither the hook nor SIGTERM, so it does not get the pod's time to stop.
        livenessProbe:
          httpGet: {path: /healthz, port: http}
          periodSeconds: 5
          timeoutSeconds: 5
          failureThreshold: 6
          terminationGracePeriodSeconds: 5
        {{- if $waits }}
        lifecycle:
          preStop:
            exec:
              command:
              - quord
              - probe
              - expendable
              - --wait={{ .Values.stopWaitSeconds }}s
              - --until-gone={{ include "quord.domain" . }}.
              {{- if $stays }}
              - --while-resolves={{ include "quord.name" . }}-staying.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}.
              {{- end }}
        {{- end }}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
        resources: {{ toJson .Values.resources }}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: tmp, mountPath: /tmp}
        {{- if $tls.clientCASecret }}
        - {name: tls-client-ca, mountPath: /tls/client-ca, readOnly: true}
        {{- end }}
        {{- if $tls.clientSecret }}
        - {name: tls-client, mountPath: /tls/client, readOnly: true}
        {{- end }}
        {{- range .Values.extraVolumeMounts }}
        - {{ toJson . }}
        {{- end }}
      volumes:
      - {name: tmp, emptyDir: {}}
      {{- with $tls.clientCASecret }}
      - {{ include "quord.secretVolume" (list "tls-client-ca" . "ca.crt") }}
      {{- end }}
      {{- with $tls.clientSecret }}
      - {{ include "quord.secretVolume" (list "tls-client" . "tls.crt" "tls.key") }}
      {{- end }}
      {{- range .Values.extraVolumes }}
      - {{ toJson . }}
      {{- end }}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      accessModes: [ReadWriteOnce]
      {{- with .Values.storage.className }}
      storageClassName: {{ quote . }}
      {{- end }}
      resources:
        requests: {storage: {{ include "quord.storageSize" . | quote }}}
