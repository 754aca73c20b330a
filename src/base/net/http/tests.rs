//! The clients against servers on loopback.

use std::sync::Arc;
use std::time::Duration;

use http::{Request, Response};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use super::*;
use crate::Dialer;

async fn listener() -> (TcpListener, Dialer) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    (listener, Dialer::tcp(&address, None))
}

fn request(method: &str) -> Request<Body> {
    Request::builder()
        .method(method)
        .body(Body::empty())
        .unwrap()
}

/// The body, or the error.
async fn text(response: Result<Response<Incoming>>) -> String {
    match response {
        Ok(response) => {
            String::from_utf8_lossy(&read(response.into_body(), 9).await.unwrap()).into()
        }
        Err(error) => error.to_string(),
    }
}

#[tokio::test]
async fn a_pool_reuses_connections_and_repeats_only_gets() {
    let (listener, dialer) = listener().await;
    // Each connection answers twice with its number, and closes on the third request.
    tokio::spawn(async move {
        for number in 1..=3 {
            let (mut stream, _) = listener.accept().await.unwrap();
            let response = format!("HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\n{number}");
            for response in [&response, &response, ""] {
                let _ = stream.read(&mut [0; 1024]).await;
                let _ = stream.write_all(response.as_bytes()).await;
            }
        }
    });
    let pool = Pool::new(dialer);
    let mut seen = Vec::new();
    for method in ["GET", "POST", "GET", "GET", "POST", "POST"] {
        seen.push(text(pool.send(request(method)).await).await);
    }
    assert_eq!(seen, ["1", "1", "2", "2", "EOF", "3"]);
}

#[tokio::test]
async fn a_channel_reports_a_failure_and_reconnects() {
    let (listener, dialer) = listener().await;
    tokio::spawn(async move {
        let (mut wrong, _) = listener.accept().await.unwrap();
        wrong
            .write_all(b"HTTP/1.1 400 Bad Request\r\n")
            .await
            .unwrap();
        let handler: Handler = Arc::new(|_| Box::pin(async { Response::new("ok".into()) }));
        Server::default().listen(listener, None, handler).await;
    });
    let channel = Channel::new(Box::new(move || dialer.clone()), Keepalive::default());
    let (first, second) = tokio::join!(channel.send(request("GET")), channel.send(request("GET")));
    assert!(first.is_err() && second.is_err(), "both share one attempt");
    assert_eq!(
        channel.grpc_error().unwrap(),
        r#"connection error: desc = "error reading server preface: http2: frame too large""#
    );
    assert_eq!(text(channel.send(request("GET")).await).await, "ok");
    assert_eq!(channel.grpc_error(), None);
}

#[tokio::test]
async fn a_reset_also_discards_a_connection_that_is_being_opened() {
    let reply = |body: &'static str| -> Handler {
        Arc::new(move |_| Box::pin(async move { Response::new(body.into()) }))
    };
    let (listener, dialer) = listener().await;
    let channel = Channel::new(Box::new(move || dialer.clone()), Keepalive::default());
    let first = tokio::spawn(channel.send(request("GET")));
    let (socket, _) = listener.accept().await.unwrap();
    channel.reset();
    tokio::spawn(async move {
        Server::default()
            .serve(Box::new(socket), reply("old"))
            .await;
    });
    tokio::spawn(Server::default().listen(listener, None, reply("new")));
    assert_eq!(text(first.await.unwrap()).await, "old");
    assert_eq!(text(channel.send(request("GET")).await).await, "new");
}

#[tokio::test]
async fn a_request_without_a_response_times_out() {
    let (listener, dialer) = listener().await;
    let silent: Handler = Arc::new(|_| Box::pin(std::future::pending()));
    tokio::spawn(Server::default().listen(listener, None, silent));
    let channel = Channel::new(Box::new(move || dialer.clone()), Keepalive::default());
    let response = channel
        .with_timeout(Duration::from_millis(10))
        .send(request("GET"));
    assert_eq!(text(response.await).await, "context deadline exceeded");
}

#[tokio::test]
async fn inline_handlers_run_concurrently_and_respect_a_slow_socket() {
    const SIZES: [usize; 4] = [0, 300, 64 * 1024, 1_000_000];
    let pattern = |size| (0..size).map(|at| (at % 251) as u8).collect::<Vec<_>>();
    let all_arrived = Arc::new(tokio::sync::Barrier::new(SIZES.len()));
    let echo: Handler = Arc::new(move |request| {
        let all_arrived = all_arrived.clone();
        Box::pin(async move {
            let body = read(request.into_body(), usize::MAX).await.unwrap();
            all_arrived.wait().await;
            Response::new(body.into())
        })
    });
    let (listener, dialer) = listener().await;
    tokio::spawn(async move {
        let (mut socket, _) = listener.accept().await.unwrap();
        let (mut outer, narrow) = tokio::io::duplex(1000);
        tokio::spawn(async move { tokio::io::copy_bidirectional(&mut socket, &mut outer).await });
        Server::default()
            .with_inline_handlers()
            .serve(Box::new(narrow), echo)
            .await;
    });
    let channel = &Channel::new(Box::new(move || dialer.clone()), Keepalive::default());
    let calls = futures_util::future::join_all(SIZES.map(|size| async move {
        let response = channel
            .send(request("POST").map(|_| pattern(size).into()))
            .await;
        assert!(read(response.unwrap().into_body(), size).await.unwrap() == pattern(size));
    }));
    tokio::time::timeout(Duration::from_secs(60), calls)
        .await
        .unwrap();
}

#[tokio::test]
async fn unread_responses_do_not_block_the_connection() {
    const SIZE: usize = 3 << 20;
    let large: Handler = Arc::new(|_| Box::pin(async { Response::new(vec![0; SIZE].into()) }));
    let (listener, dialer) = listener().await;
    tokio::spawn(Server::default().listen(listener, None, large));
    let channel = Channel::new(Box::new(move || dialer.clone()), Keepalive::default());
    let mut responses = Vec::new();
    for _ in 0..5 {
        responses.push(channel.send(request("GET")).await.unwrap());
    }
    let last = read(responses.pop().unwrap().into_body(), SIZE);
    let last = tokio::time::timeout(Duration::from_secs(60), last).await;
    assert_eq!(last.unwrap().unwrap().len(), SIZE);
}

#[tokio::test]
async fn a_response_to_head_has_a_length_but_no_body_over_http2() {
    let (listener, dialer) = listener().await;
    let handler: Handler = Arc::new(|_| Box::pin(async { Response::new("ok".into()) }));
    tokio::spawn(Server::default().listen(listener, None, handler));
    let channel = Channel::new(Box::new(move || dialer.clone()), Keepalive::default());
    let response = channel.send(request("HEAD")).await.unwrap();
    assert_eq!(response.headers()["content-length"], "2");
    assert_eq!(text(Ok(response)).await, "");
}
