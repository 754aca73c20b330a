# A PersistentVolume of each source; the first three say more about themselves.
apiVersion: v1
kind: PersistentVolume
metadata: {name: host, labels: {a: b}, annotations: {c: d}}
spec: {claimRef: {namespace: full, name: claim}, persistentVolumeReclaimPolicy: Recycle, volumeMode: Block, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], hostPath: {path: /srv, type: DirectoryOrCreate}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: nfs, finalizers: [example.com/keep]}
spec: {storageClassName: none, nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: In, values: [a, b]}, {key: disk, operator: Exists}]}, {matchExpressions: [{key: zone, operator: NotIn, values: [c]}]}]}}, capacity: {storage: 1Gi}, accessModes: [ReadWriteMany, ReadWriteOnce, ReadOnlyMany], nfs: {server: 192.0.2.1, path: /export}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: local}
spec: {nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [n1]}]}]}}, capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], local: {path: /disks/1}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: csi}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOncePod], csi: {driver: disks.example.com, volumeHandle: v1, fsType: ext4, volumeAttributes: {b: "2", a: "1"}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: iscsi}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], iscsi: {targetPortal: "192.0.2.1:3260", iqn: "iqn.2001-04.com.example:disk", lun: 0, initiatorName: "iqn.2001-04.com.example:node", secretRef: {name: chap, namespace: full}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: fc}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], fc: {targetWWNs: [500a0982991b8dc5], lun: 2}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: rbd}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], rbd: {monitors: ["192.0.2.1:6789"], image: disk, secretRef: {name: ceph, namespace: full}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: cephfs}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], cephfs: {monitors: ["192.0.2.1:6789"], user: me}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: glusterfs}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], glusterfs: {endpoints: gluster, path: /v, endpointsNamespace: full}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: flex}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], flexVolume: {driver: example.com/disk, secretRef: {name: flex, namespace: full}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: azurefile}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], azureFile: {secretName: azure, shareName: files, secretNamespace: full}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: azuredisk}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], azureDisk: {diskName: disk, diskURI: "https://example.com/disk.vhd", kind: Dedicated, cachingMode: None, fsType: xfs, readOnly: false}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: gce}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], gcePersistentDisk: {pdName: disk}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: aws}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], awsElasticBlockStore: {volumeID: vol-1}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: vsphere}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], vsphereVolume: {volumePath: "[store] disk", fsType: ext4}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: cinder}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], cinder: {volumeID: disk, secretRef: {name: cinder, namespace: full}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: quobyte}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], quobyte: {registry: "registry:7861", volume: v}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: portworx}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], portworxVolume: {volumeID: v}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: scaleio}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], scaleIO: {gateway: "https://example.com", system: sio, volumeName: v, secretRef: {name: sio, namespace: full}}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: storageos}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], storageos: {volumeName: v, volumeNamespace: files}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: photon}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], photonPersistentDisk: {pdID: disk}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: flocker}
spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], flocker: {datasetName: data}}
