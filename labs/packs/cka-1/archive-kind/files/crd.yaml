apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: archiveplans.records.example.com
spec:
  group: records.example.com
  scope: Namespaced
  names:
    kind: ArchivePlan
    plural: archiveplans
    singular: archiveplan
  versions:
  - name: v1beta2
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [source]
            properties:
              interval:
                description: How often a copy is made.
                type: string
                enum: [Hourly, Daily, Weekly]
                default: Daily
              retention:
                description: When copies are deleted.
                type: object
                properties:
                  days:
                    description: The age at which a copy is deleted. By default, any age is kept.
                    type: integer
                  {{ keep }}:
                    description: How many copies are kept.
                    type: integer
              source:
                description: What is archived.
                type: object
                required: [claimName]
                properties:
                  claimName:
                    description: A PersistentVolumeClaim in the same namespace.
                    type: string
