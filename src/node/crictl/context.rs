//! A command's arguments and its connection to the runtime.

use std::time::Duration;

use cri::method::{self, Method};
use cri::v1::Empty;
use prost::Message;
use tokio::runtime::{Builder, Runtime};

use crate::args::Args;
use crate::output::{Context as _, Result};
use crate::table::short_id;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Cx {
    pub args: Args,
    pub client: cri::Client,
    pub executor: Runtime,
}

impl Cx {
    /// Fails unless a runtime answers at the endpoint.
    pub(crate) fn connect(endpoint: &str, args: Args) -> Result<Self> {
        let socket = match go::url::split_scheme(endpoint) {
            (None | Some("unix"), path) => path,
            (Some("tcp"), _) => return Err("only support unix socket endpoint".into()),
            (Some(scheme), _) => return Err(format!("protocol {scheme:?} not supported").into()),
        };
        let executor = Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| error.to_string())?;
        let connect = async {
            let client = cri::Client::new(socket);
            let version =
                tokio::time::timeout(CONNECT_TIMEOUT, client.call(method::VERSION, &Empty {}))
                    .await;
            version.map_err(|_| cri::Status::deadline_exceeded("context deadline exceeded"))??;
            Ok(client)
        };
        let context = format!(
            "validate service connection: validate CRI v1 runtime API for endpoint {endpoint:?}"
        );
        let client = executor
            .block_on(connect)
            .map_err(cri::describe)
            .context(&context)?;
        Ok(Self {
            args,
            client,
            executor,
        })
    }

    /// Calls a method and waits for the response.
    pub(crate) fn call<Q: Message, R: Message + Default>(
        &self,
        method: Method<Q, R>,
        request: &Q,
    ) -> Result<R> {
        let response = self.exchange(method.path, &request.encode_to_vec());
        Ok(response
            .and_then(|bytes| cri::decode(&bytes))
            .map_err(cri::describe)?)
    }

    /// Not generic, so that the executor is compiled only once.
    fn exchange(&self, path: &'static str, request: &[u8]) -> cri::Result<prost::bytes::Bytes> {
        self.executor
            .block_on(async { self.client.open(path, request).await?.receive().await })
    }

    /// An ID as tables show it.
    pub(crate) fn shorten(&self, id: &str) -> String {
        if self.args.has("no-trunc") {
            id.to_owned()
        } else {
            short_id(id)
        }
    }
}
