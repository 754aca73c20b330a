resources:
- deployment.yaml
- service.yaml
configMapGenerator:
- name: timetable
  literals:
  - HARBOUR=Westport
  - BOOKING=closed
