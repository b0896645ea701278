# A three-node cluster. See docs/guides/deployment.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [statefulset.yaml]
images:
  - {name: failshut, newName: failshut, newTag: dev} # set to the image that you built
configMapGenerator:
  - name: failshut-config
    files: [node.yaml, prepare.sh]
    # Set this to false after the first start. A pod that has lost its volume must not start again under its old ID.
    literals: [bootstrap=true]
