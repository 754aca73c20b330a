apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: {{ kind | lower }}s.garden.example}
spec:
  group: garden.example
  scope: Namespaced
  names: {kind: {{ kind }}, plural: {{ kind | lower }}s}
  versions:
  - name: {{ version }}
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        description: Waters one part of a garden.
        properties:
          spec:
            type: object
            description: When and how long to water.
            properties:
              {{ length }}: {type: integer, description: How many minutes each watering lasts.}
              pauseMinutes: {type: integer, description: How many minutes to wait after rain.}
              days:
                type: array
                description: The days on which to water, such as Monday.
                items: {type: string}
