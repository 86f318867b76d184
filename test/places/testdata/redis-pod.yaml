# The Service gives the pod variables such as REDIS_PORT.
apiVersion: v1
kind: Service
metadata: {name: redis}
spec:
  selector: {app: redis}
  ports: [{port: 6379}]
---
apiVersion: v1
kind: Pod
metadata: {name: redis, labels: {app: redis}}
spec:
  containers:
  - name: redis
    image: IMAGE
    args: [--appendonly, "yes"]
    securityContext: {readOnlyRootFilesystem: true}
    readinessProbe:
      exec: {command: [sh, -c, "redis-cli ping | grep PONG"]}
      periodSeconds: 2
      timeoutSeconds: 5
    volumeMounts: [{name: data, mountPath: /data}]
  volumes:
  - {name: data, hostPath: {path: /var/lib/of-root, type: DirectoryOrCreate}}
