apiVersion: v1
kind: Service
metadata: {name: failshut}
spec:
  clusterIP: None
  publishNotReadyAddresses: true # the nodes must find each other before they are ready
  selector: {app.kubernetes.io/name: failshut}
  ports:
    - {name: cluster, port: 7101}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: failshut}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: failshut}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: failshut}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: failshut}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: failshut}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: failshut}
spec:
  serviceName: failshut
  replicas: 3
  podManagementPolicy: Parallel
  updateStrategy: {type: OnDelete} # a restart cancels orders, so an operator chooses its time
  selector:
    matchLabels: {app.kubernetes.io/name: failshut}
  template:
    metadata:
      labels: {app.kubernetes.io/name: failshut}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # they would add variables named FAILSHUT_*
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: failshut}
      initContainers:
        - name: prepare
          image: failshut
          command: [sh, /config/prepare.sh, $(POD)]
          env:
            - name: POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /config}
            - {name: certs, mountPath: /certs}
            - {name: etc, mountPath: /etc/failshut}
            - {name: data, mountPath: /var/lib/failshut}
      containers:
        - name: failshut
          image: failshut
          args: [run, --config, /etc/failshut/node.yaml]
          env:
            - {name: FAILSHUT_ADDR, value: "unix:/var/lib/failshut/data/admin.sock"}
          ports:
            - {name: cluster, containerPort: 7101}
          # There is no liveness probe: the node restarts its own components, and exits if it cannot.
          readinessProbe:
            exec: {command: [failshut, status, --quiet]}
            timeoutSeconds: 5
          # There is no CPU limit, because throttling delays lease renewals.
          resources:
            requests: {cpu: "2", memory: 1Gi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: etc, mountPath: /etc/failshut, readOnly: true}
            - {name: data, mountPath: /var/lib/failshut}
      volumes:
        - name: config
          configMap: {name: failshut-config}
        - name: certs
          secret: {secretName: failshut-certs}
        - name: etc
          emptyDir: {medium: Memory}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
