//! Examples of the commands: what each does, and the line to type. They work on a
//! cluster of a lab, as far as the objects that they name are there.

/// The examples of a command, by its words after `kubectl`.
pub fn of(command: &str) -> &'static [(&'static str, &'static str)] {
    EXAMPLES
        .iter()
        .find(|(path, _)| *path == command)
        .map_or(&[], |(_, examples)| examples)
}

/// What an example does, and its line without `kubectl`.
type Examples = &'static [(&'static str, &'static str)];

#[rustfmt::skip]
const EXAMPLES: &[(&str, Examples)] = &[
    ("annotate", &[
        ("Record who owns a Deployment", "annotate deployment web owner='the shop team'"),
        ("Remove the annotation", "annotate deployment web owner-"),
    ]),
    ("api-resources", &[
        ("List the namespaced resources and their verbs", "api-resources --namespaced=true -o wide"),
        ("List the resources in one API group", "api-resources --api-group=rbac.authorization.k8s.io"),
    ]),
    ("api-versions", &[
        ("List the API groups and versions that the server supports", "api-versions"),
    ]),
    ("apply", &[
        ("Create or update the objects in a file", "apply -f web.yaml"),
        ("Validate a directory of manifests on the server", "apply -f manifests/ --dry-run=server"),
        ("Read the manifest from standard input", "apply -f -"),
        ("Also delete objects that have been removed from the files", "apply --prune -f manifests/ -l app=web"),
    ]),
    ("apply edit-last-applied", &[
        ("Edit a Deployment's last applied configuration", "apply edit-last-applied deployment/web"),
    ]),
    ("apply set-last-applied", &[
        ("Record a file as the last applied configuration", "apply set-last-applied -f web.yaml"),
        ("Do the same for an object that wasn't created by 'apply'", "apply set-last-applied -f web.yaml --create-annotation=true"),
    ]),
    ("apply view-last-applied", &[
        ("Show a Deployment's last applied configuration", "apply view-last-applied deployment/web"),
    ]),
    ("auth", &[
        ("List your permissions in the current namespace", "auth can-i --list"),
    ]),
    ("auth can-i", &[
        ("Check whether you can create Pods", "auth can-i create pods"),
        ("Check whether a service account can read Secrets in kube-system", "auth can-i get secrets -n kube-system --as=system:serviceaccount:default:robot"),
        ("List another user's permissions", "auth can-i --list --as=jane"),
    ]),
    ("auth whoami", &[
        ("Show who you are authenticated as", "auth whoami"),
    ]),
    ("autoscale", &[
        ("Scale between two and five replicas based on CPU usage", "autoscale deployment web --min=2 --max=5 --cpu-percent=80"),
        ("Only print the manifest", "autoscale deployment web --max=5 --dry-run=client -o yaml"),
    ]),
    ("certificate", &[
        ("Approve a request", "certificate approve jane"),
    ]),
    ("certificate approve", &[
        ("Approve the request named jane", "certificate approve jane"),
    ]),
    ("certificate deny", &[
        ("Deny the request named jane", "certificate deny jane"),
    ]),
    ("cluster-info", &[
        ("Show the API server's address", "cluster-info"),
    ]),
    ("config", &[
        ("List the contexts and mark the current one", "config get-contexts"),
        ("Change the default namespace", "config set-context --current --namespace=kube-system"),
    ]),
    ("config current-context", &[
        ("Show the current context", "config current-context"),
    ]),
    ("config get-contexts", &[
        ("List only the names", "config get-contexts -o name"),
    ]),
    ("config set-cluster", &[
        ("Change a cluster's address and embed its CA certificate", "config set-cluster kubernetes --server=https://10.0.0.1:6443 --certificate-authority=/etc/kubernetes/pki/ca.crt --embed-certs"),
    ]),
    ("config set-context", &[
        ("Change the current context's namespace", "config set-context --current --namespace=shop"),
        ("Create a context from an existing cluster and user", "config set-context jane@kubernetes --cluster=kubernetes --user=jane"),
    ]),
    ("config set-credentials", &[
        ("Add a user with an embedded certificate and key", "config set-credentials jane --client-certificate=jane.crt --client-key=jane.key --embed-certs"),
        ("Add a user with a token to a separate kubeconfig", "config set-credentials robot --token=TOKEN --kubeconfig=robot.conf"),
    ]),
    ("config use-context", &[
        ("Switch to another context", "config use-context kubernetes-admin@kubernetes"),
    ]),
    ("config view", &[
        ("Show only the entries that the current context uses", "config view --minify"),
        ("Print one field of the unredacted configuration", "config view --raw -o jsonpath='{.users[0].name}'"),
    ]),
    ("cordon", &[
        ("Stop scheduling new Pods on a node", "cordon node01"),
    ]),
    ("create", &[
        ("Create the objects in a file", "create -f pod.yaml"),
        ("Create a Deployment without a file", "create deployment web --image=nginx"),
    ]),
    ("create clusterrole", &[
        ("Allow reading Pods", "create clusterrole pod-reader --verb=get,list,watch --resource=pods"),
        ("Allow updating and scaling Deployments", "create clusterrole deployer --verb=get,update,patch --resource=deployments.apps,deployments.apps/scale"),
        ("Allow access to the API server's health endpoint", "create clusterrole health --verb=get --non-resource-url=/healthz"),
    ]),
    ("create clusterrolebinding", &[
        ("Grant a user a role across the cluster", "create clusterrolebinding jane-reads --clusterrole=view --user=jane"),
        ("Grant it to a group and a service account", "create clusterrolebinding readers --clusterrole=view --group=dev --serviceaccount=default:robot"),
    ]),
    ("create configmap", &[
        ("Use literal keys and values", "create configmap app --from-literal=color=blue --from-literal=size=10"),
        ("Store a file under its own name and under another key", "create configmap app --from-file=app.conf --from-file=main=app.conf"),
        ("Create a key for each line of a file", "create configmap app --from-env-file=app.env"),
    ]),
    ("create cronjob", &[
        ("Print the date every five minutes", "create cronjob clock --image=busybox --schedule='*/5 * * * *' -- date"),
    ]),
    ("create deployment", &[
        ("Run three replicas of an image", "create deployment web --image=nginx:1.27 --replicas=3"),
        ("Set the port and only print the manifest", "create deployment web --image=nginx --port=80 --dry-run=client -o yaml"),
        ("Run a custom command", "create deployment idle --image=busybox -- sleep 3600"),
    ]),
    ("create ingress", &[
        ("Route all paths of a host to port 80 of a Service", "create ingress web --class=nginx --rule='shop.example.com/*=web:80'"),
        ("Route one path, with a TLS certificate from a Secret", "create ingress web --rule='shop.example.com/cart=cart:8080,tls=shop-cert'"),
        ("Route all requests that match no rule", "create ingress rest --default-backend=web:80"),
    ]),
    ("create job", &[
        ("Run a command once", "create job once --image=busybox -- date"),
        ("Trigger a CronJob manually", "create job now --from=cronjob/clock"),
    ]),
    ("create namespace", &[
        ("Create a namespace", "create namespace shop"),
        ("Only print the manifest", "create namespace shop --dry-run=client -o yaml"),
    ]),
    ("create poddisruptionbudget", &[
        ("Keep at least one Pod available", "create poddisruptionbudget web --selector=app=web --min-available=1"),
        ("Allow half of the Pods to be unavailable", "create poddisruptionbudget web --selector=app=web --max-unavailable=50%"),
    ]),
    ("create priorityclass", &[
        ("Create a class for important Pods", "create priorityclass high --value=1000 --description='critical workloads'"),
        ("Create a class that never preempts other Pods", "create priorityclass calm --value=100 --preemption-policy=Never"),
    ]),
    ("create quota", &[
        ("Limit the Pods, CPU and memory in a namespace", "create quota small --hard=pods=5,requests.cpu=1,limits.memory=2Gi -n shop"),
        ("Count only Pods without requests or limits", "create quota loose --hard=pods=2 --scopes=BestEffort"),
    ]),
    ("create role", &[
        ("Allow reading Pods and their logs in a namespace", "create role pod-reader --verb=get,list,watch --resource=pods,pods/log -n shop"),
        ("Allow patching two specific Deployments", "create role two --verb=get,patch --resource=deployments.apps --resource-name=web --resource-name=cart"),
    ]),
    ("create rolebinding", &[
        ("Grant a Role to a user", "create rolebinding jane-reads --role=pod-reader --user=jane -n shop"),
        ("Grant a ClusterRole to a service account, in one namespace only", "create rolebinding robot-edits --clusterrole=edit --serviceaccount=shop:robot -n shop"),
    ]),
    ("create secret", &[
        ("Create a Secret from literal keys and values", "create secret generic db --from-literal=user=admin --from-literal=password=S3cret"),
    ]),
    ("create secret docker-registry", &[
        ("Store credentials for pulling images", "create secret docker-registry pull --docker-server=registry.example.com --docker-username=me --docker-password=S3cret"),
    ]),
    ("create secret generic", &[
        ("Use literal keys and values", "create secret generic db --from-literal=user=admin --from-literal=password=S3cret"),
        ("Store two files, one under a different key", "create secret generic ssh --from-file=id_rsa --from-file=public=id_rsa.pub"),
        ("Set the Secret's type", "create secret generic basic --type=kubernetes.io/basic-auth --from-literal=username=me --from-literal=password=S3cret"),
    ]),
    ("create secret tls", &[
        ("Store a certificate and its key", "create secret tls shop-cert --cert=tls.crt --key=tls.key"),
    ]),
    ("create service", &[
        ("Create a Service for Pods labelled app=web", "create service clusterip web --tcp=80:8080"),
    ]),
    ("create service clusterip", &[
        ("Forward port 80 to port 8080 of Pods labelled app=web", "create service clusterip web --tcp=80:8080"),
        ("Create a headless Service", "create service clusterip db --clusterip=None"),
    ]),
    ("create service externalname", &[
        ("Create an alias for an external host", "create service externalname db --external-name=db.example.com"),
    ]),
    ("create service loadbalancer", &[
        ("Request a load balancer", "create service loadbalancer web --tcp=80:8080"),
    ]),
    ("create service nodeport", &[
        ("Open port 30080 on every node", "create service nodeport web --tcp=80:8080 --node-port=30080"),
    ]),
    ("create serviceaccount", &[
        ("Create a service account", "create serviceaccount robot"),
        ("Create it in another namespace", "create serviceaccount robot -n shop"),
    ]),
    ("create token", &[
        ("Request a token for a service account", "create token robot"),
        ("Request a token that is valid for a day", "create token robot --duration=24h"),
    ]),
    ("delete", &[
        ("Delete Pods by name", "delete pod web cart"),
        ("Delete the objects in a file", "delete -f web.yaml"),
        ("Delete all Pods with a label", "delete pods -l app=web"),
        ("Delete a Pod immediately, without waiting for the node", "delete pod web --force --grace-period=0"),
    ]),
    ("describe", &[
        ("Show a Pod's details and events", "describe pod web"),
        ("Describe a node", "describe node node01"),
        ("Describe all Pods with a label", "describe pods -l app=web"),
    ]),
    ("diff", &[
        ("Show what 'kubectl apply' would change", "diff -f web.yaml"),
    ]),
    ("drain", &[
        ("Evict all Pods except DaemonSet Pods", "drain node01 --ignore-daemonsets"),
        ("Also evict Pods that use emptyDir volumes or have no controller", "drain node01 --ignore-daemonsets --delete-emptydir-data --force"),
    ]),
    ("edit", &[
        ("Edit a Deployment", "edit deployment web"),
        ("Edit a Service (prefix the command with EDITOR=nano to choose the editor)", "edit service/web -n shop"),
    ]),
    ("events", &[
        ("List the events in all namespaces", "events -A"),
        ("List the warnings for one Pod", "events --for=pod/web --types=Warning"),
    ]),
    ("exec", &[
        ("Run a command in a control plane Pod", "exec -n kube-system etcd-controlplane -- etcdctl version"),
        ("Open a shell in a specific container", "exec -it web -c nginx -- sh"),
    ]),
    ("explain", &[
        ("Show the fields of a Pod", "explain pods"),
        ("Show one field and its subfields", "explain deployment.spec.strategy"),
        ("Show the names and types of all nested fields", "explain pod.spec.containers --recursive"),
    ]),
    ("expose", &[
        ("Create a Service for a Deployment", "expose deployment web --port=80 --target-port=8080"),
        ("Create a NodePort Service with a different name", "expose deployment web --name=web-public --type=NodePort --port=80"),
        ("Create a Service for one Pod", "expose pod cart --port=8080"),
    ]),
    ("get", &[
        ("List the Pods in all namespaces, with their nodes and IP addresses", "get pods -A -o wide"),
        ("Print a Deployment as YAML", "get deployment web -o yaml"),
        ("List the Pods with a label, sorted by age", "get pods -l app=web --sort-by=.metadata.creationTimestamp"),
        ("Print one field of each node", "get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'"),
        ("Print custom columns", "get pods -o custom-columns=NAME:.metadata.name,IMAGE:.spec.containers[0].image"),
    ]),
    ("label", &[
        ("Add a label to a node", "label node node01 disk=ssd"),
        ("Change an existing label", "label pod web tier=front --overwrite"),
        ("Remove a label", "label node node01 disk-"),
    ]),
    ("logs", &[
        ("Print a Pod's logs", "logs -n kube-system etcd-controlplane"),
        ("Print the last 20 lines and follow the log", "logs -n kube-system kube-apiserver-controlplane --tail=20 -f"),
        ("Print the logs of a container's previous run", "logs web -c nginx --previous"),
        ("Print the logs of all Pods with a label", "logs -l app=web --all-containers"),
    ]),
    ("patch", &[
        ("Change one field", "patch deployment web -p '{\"spec\":{\"replicas\":4}}'"),
        ("Change a list item by index", "patch pod web --type=json -p '[{\"op\":\"replace\",\"path\":\"/spec/containers/0/image\",\"value\":\"nginx:1.28\"}]'"),
    ]),
    ("replace", &[
        ("Replace an object with the one in a file", "replace -f web.yaml"),
        ("Delete and recreate an object, to change immutable fields", "replace --force -f pod.yaml"),
    ]),
    ("rollout", &[
        ("Wait for a Deployment's rollout to finish", "rollout status deployment/web"),
        ("Roll back to the previous revision", "rollout undo deployment/web"),
    ]),
    ("rollout history", &[
        ("List a Deployment's revisions", "rollout history deployment/web"),
        ("Show the Pod template of one revision", "rollout history deployment/web --revision=2"),
    ]),
    ("rollout pause", &[
        ("Hold back changes until 'rollout resume'", "rollout pause deployment/web"),
    ]),
    ("rollout restart", &[
        ("Replace a Deployment's Pods in a rolling update", "rollout restart deployment/web"),
        ("Restart all Deployments with a label", "rollout restart deployment -l app=web"),
    ]),
    ("rollout resume", &[
        ("Resume a paused rollout", "rollout resume deployment/web"),
    ]),
    ("rollout status", &[
        ("Wait up to a minute for the rollout to finish", "rollout status deployment/web --timeout=60s"),
        ("Show the current status without waiting", "rollout status daemonset/agent --watch=false"),
    ]),
    ("rollout undo", &[
        ("Roll back to the previous revision", "rollout undo deployment/web"),
        ("Roll back to a specific revision", "rollout undo deployment/web --to-revision=1"),
    ]),
    ("run", &[
        ("Run an image in a Pod", "run web --image=nginx"),
        ("Set a port and labels, and create a Service", "run web --image=nginx --port=80 --labels=app=web,tier=front --expose"),
        ("Run a custom command", "run idle --image=busybox --restart=Never --command -- sleep 3600"),
        ("Print a manifest to use as a starting point", "run web --image=nginx --env=COLOR=blue --dry-run=client -o yaml"),
    ]),
    ("scale", &[
        ("Scale to three replicas", "scale deployment web --replicas=3"),
        ("Scale two Deployments, but only if they currently have two replicas", "scale --current-replicas=2 --replicas=4 deployment/web deployment/cart"),
    ]),
    ("set", &[
        ("Change a container's image", "set image deployment/web nginx=nginx:1.28"),
    ]),
    ("set env", &[
        ("Set a variable in all containers", "set env deployment/web COLOR=green"),
        ("Import a ConfigMap's keys as variables", "set env deployment/web --from=configmap/app"),
        ("List the variables", "set env deployment/web --list"),
        ("Remove a variable", "set env deployment/web COLOR-"),
    ]),
    ("set image", &[
        ("Change the image of the nginx container", "set image deployment/web nginx=nginx:1.28"),
        ("Change the image of all containers", "set image deployment/web *=nginx:1.28"),
    ]),
    ("set resources", &[
        ("Set requests and limits for all containers", "set resources deployment web --requests=cpu=100m,memory=128Mi --limits=memory=256Mi"),
        ("Set a limit for one container", "set resources deployment web -c=nginx --limits=cpu=200m"),
    ]),
    ("set selector", &[
        ("Send a Service's traffic to other Pods", "set selector service web app=web,track=stable"),
    ]),
    ("set serviceaccount", &[
        ("Run the Pods under another service account", "set serviceaccount deployment web robot"),
    ]),
    ("set subject", &[
        ("Add a user to a binding", "set subject rolebinding editors --user=jane"),
        ("Add a service account to a binding", "set subject clusterrolebinding viewers --serviceaccount=default:robot"),
    ]),
    ("taint", &[
        ("Stop scheduling Pods that don't tolerate the taint", "taint node node01 key=value:NoSchedule"),
        ("Also evict the ones that are already running", "taint node node01 broken=yes:NoExecute"),
        ("Remove a taint", "taint node node01 key=value:NoSchedule-"),
    ]),
    ("top", &[
        ("Show the nodes' resource usage (requires a metrics server)", "top node"),
    ]),
    ("top node", &[
        ("Sort the nodes by CPU usage (requires a metrics server)", "top node --sort-by=cpu"),
    ]),
    ("top pod", &[
        ("Sort all Pods by memory usage (requires a metrics server)", "top pod -A --sort-by=memory"),
    ]),
    ("uncordon", &[
        ("Allow new Pods on a node again", "uncordon node01"),
    ]),
    ("version", &[
        ("Show the client and server versions", "version"),
        ("Show only the client version", "version --client"),
    ]),
    ("wait", &[
        ("Wait until a Pod is ready", "wait --for=condition=Ready pod/web --timeout=60s"),
        ("Wait until a Deployment is available", "wait --for=condition=Available deployment/web"),
        ("Wait until a field has a given value", "wait --for=jsonpath='{.status.phase}'=Running pod/web"),
        ("Wait until a Pod is deleted", "wait --for=delete pod/web --timeout=30s"),
    ]),
];

#[cfg(test)]
mod tests {
    use super::{EXAMPLES, of};
    use crate::commands::{COMMANDS, children, walk};
    use crate::flags::Flags;

    /// Splits as a shell does, as far as quotes go.
    fn words(line: &str) -> Vec<String> {
        let (mut words, mut word, mut quote, mut begun) = (Vec::new(), String::new(), None, false);
        for c in line.chars() {
            match (c, quote) {
                ('\'', None) => (quote, begun) = (Some(c), true),
                ('\'', Some(_)) => quote = None,
                (' ', None) => {
                    if begun {
                        words.push(std::mem::take(&mut word));
                    }
                    begun = false;
                }
                _ => {
                    word.push(c);
                    begun = true;
                }
            }
        }
        assert_eq!(quote, None, "an open quote: {line}");
        if begun {
            words.push(word);
        }
        words
    }

    #[test]
    fn examples_are_command_lines_of_their_command() {
        for (path, examples) in EXAMPLES {
            assert!(!examples.is_empty(), "{path}");
            for (about, line) in *examples {
                let (found, rest) = walk(&words(line));
                let found = found.unwrap_or_else(|| panic!("no command: {line}"));
                // A group shows what its members do.
                let member = found.path == *path || found.path.starts_with(&format!("{path} "));
                assert!(member, "{path}: {line}");
                if let Err(e) = Flags::parse(found.flags, &rest) {
                    panic!("{line}: {e}");
                }
                assert!(about.len() <= 94 && !about.ends_with('.'), "{about}");
            }
        }
    }

    #[test]
    fn what_people_look_up_has_examples() {
        // Of these nobody asks for help; the others are a name and a value.
        let plain = ["completion", "options", "config "];
        for command in COMMANDS {
            let bare = children(command.path).next().is_none()
                && plain.iter().any(|start| command.path.starts_with(start));
            assert!(bare || !of(command.path).is_empty(), "{}", command.path);
        }
    }
}
