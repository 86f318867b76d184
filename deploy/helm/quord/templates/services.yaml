# For clients. It leads only to nodes that can serve.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quord.name" . }}
  {{- include "quord.metadata" . | nindent 2 }}
spec:
  selector: {{ include "quord.selector" . }}
  ports:
  - {name: redis, port: 6379, targetPort: redis}
  - {name: cluster, port: 8379, targetPort: cluster}
  - {name: sentinel, port: 26379, targetPort: sentinel}
---
# For the names of the pods. Nodes must find each other before they are ready. Without this Service, a pod stops at once.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quord.name" . }}-peers
  {{- include "quord.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "quord.selector" . }}
  ports:
  - {name: peer, port: 16379, targetPort: peer}
  - {name: http, port: 7379, targetPort: http}
---
# For the hook of a pod that is to stop. This name has addresses while a pod serves that is not stopping.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "quord.name" . }}-staying
  {{- include "quord.metadata" . | nindent 2 }}
spec:
  clusterIP: None
  selector: {{ include "quord.selector" . }}
  ports:
  - {name: redis, port: 6379, targetPort: redis}
