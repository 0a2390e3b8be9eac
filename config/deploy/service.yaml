# The metrics Service. It is headless because each replica has its own metrics, and only the leader reports cases.
apiVersion: v1
kind: Service
metadata:
  name: nodefence
  namespace: nodefence
  labels:
    app.kubernetes.io/name: nodefence
spec:
  clusterIP: None
  selector:
    app.kubernetes.io/name: nodefence
  ports:
  - name: metrics
    port: 9469
    targetPort: metrics
