//! Answers the kubelet's server and `crictl`.

use serde_json::Value;
use tokio::sync::oneshot;

use super::{Kubelet, Running, new_sandbox};
use crate::{state::ContainerState, worker::Order};

/// A request from the kubelet's server or from `crictl`.
pub enum Question {
    /// Every Pod with its status.
    Pods(oneshot::Sender<Vec<(Value, Vec<ContainerState>)>>),
    /// Stop one container; the restart policy then applies.
    StopContainer {
        uid: String,
        name: String,
        grace: u64,
    },
    /// Stop all containers of a Pod and recreate its sandbox.
    StopPod { uid: String },
    /// Remove an exited container.
    Forget { uid: String, id: String },
}

impl Kubelet {
    pub(super) fn answer(&mut self, question: Question) {
        let order = |one: &Running, order: Order| drop(one.orders.send(order));
        match question {
            Question::Pods(answer) => {
                let with_status = |one: &Running| {
                    let mut pod = one.pod.clone();
                    pod["status"] = one.status.clone();
                    (pod, one.states.clone())
                };
                let _ = answer.send(self.running.values().map(with_status).collect());
            }
            Question::StopContainer { uid, name, grace } => {
                if let Some(one) = self.running.get(&uid) {
                    order(one, Order::StopContainer { name, grace });
                }
            }
            Question::StopPod { uid } => {
                let Some(one) = self.running.get_mut(&uid) else {
                    return;
                };
                one.sandbox = new_sandbox(&uid, one.sandbox.attempt + 1);
                order(one, Order::Remake);
                let record = one.record();
                self.ledger.note(&uid, record);
            }
            Question::Forget { uid, id } => match self.running.get(&uid) {
                Some(one) => order(one, Order::Forget { id }),
                None => drop(self.ledger.remove_gone(&id)),
            },
        }
    }
}
