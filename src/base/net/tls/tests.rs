//! Handshakes in memory, with certificates made for each test.

use rcgen::{CertificateParams, CertifiedIssuer, SigningKey as _};
use rustls::sign::CertifiedKey;
use rustls::version::{TLS12, TLS13};
use x509_parser::asn1_rs::{Any, FromDer as _, Sequence, ToDer as _};

use super::*;

const REJECTED: &str = "tls: failed to verify certificate: x509: ";

struct Ca(CertifiedIssuer<'static, rcgen::KeyPair>);

impl Ca {
    fn new(name: &str) -> Self {
        let mut params = CertificateParams::default();
        params
            .distinguished_name
            .push(rcgen::DnType::CommonName, name);
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        Self(CertifiedIssuer::self_signed(params, rcgen::KeyPair::generate().unwrap()).unwrap())
    }

    fn roots(&self) -> Roots {
        Roots::from_pem(self.0.pem().as_bytes())
    }

    fn issue(&self, name: &str, expiry_year: i32) -> KeyPair {
        let mut params = CertificateParams::new([name.to_owned()]).unwrap();
        params.not_after = rcgen::date_time_ymd(expiry_year, 1, 1);
        let key = rcgen::KeyPair::generate().unwrap();
        let leaf = params.signed_by(&key, &self.0).unwrap();
        key_pair(leaf.pem().as_bytes(), key.serialize_pem().as_bytes()).unwrap()
    }

    /// rcgen writes only version 3: this removes version and extensions, and signs again.
    fn issue_v1(&self, expiry_year: i32) -> KeyPair {
        let pair = self.issue("client", expiry_year);
        let parts = elements(&pair.cert[0]);
        let signed = sequence(&elements(parts[0])[1..7]);
        let signature = self.0.key().sign(&signed).unwrap();
        let bit_string = [3, signature.len() as u8 + 1, 0];
        let der = sequence(&[&signed, parts[1], &bit_string, &signature]);
        assert!(v1::parse(&der).is_some());
        Arc::new(CertifiedKey::new(vec![der.into()], pair.key.clone()))
    }
}

fn elements(sequence: &[u8]) -> Vec<&[u8]> {
    let mut rest = Any::from_der(sequence).unwrap().1.data;
    let mut found = Vec::new();
    while let Ok((after, _)) = Any::from_der(rest) {
        found.push(&rest[..rest.len() - after.len()]);
        rest = after;
    }
    found
}

fn sequence(elements: &[&[u8]]) -> Vec<u8> {
    Sequence::new(elements.concat().into())
        .to_der_vec()
        .unwrap()
}

/// The errors of the client and of the server; empty on success.
async fn handshake(client: ClientConfig, host: &str, server: ServerConfig) -> [String; 2] {
    let (near, far) = tokio::io::duplex(1 << 16);
    let (client, server) = tokio::join!(
        connect(&client, host, None, Box::new(near)),
        accept(server, Box::new(far))
    );
    [client.err(), server.err()].map(|error| error.map(|e| e.to_string()).unwrap_or_default())
}

#[tokio::test]
async fn server_rejection_errors_match_go() {
    let (ca, other) = (Ca::new("ca"), Ca::new("other"));
    for (pair, host, ending) in [
        (
            other.issue("a", 3000),
            "a",
            "certificate signed by unknown authority",
        ),
        (
            Ca::new("ca").issue("a", 3000),
            "a",
            "candidate authority certificate \"ca\")",
        ),
        (
            ca.issue("a", 3000),
            "b",
            "certificate is valid for a, not b",
        ),
        (
            other.issue("a", 3000),
            "b",
            "certificate is valid for a, not b",
        ),
        (
            ca.issue("a", 3000),
            "10.0.0.1",
            "because it doesn't contain any IP SANs",
        ),
        (
            ca.issue("10.0.0.1", 3000),
            "a",
            "not valid for any names, but wanted to match a",
        ),
        (
            ca.issue_v1(3000),
            "a",
            "not valid for any names, but wanted to match a",
        ),
        (ca.issue("a", 2000), "b", "is after 2000-01-01T00:00:00Z"),
    ] {
        let server = server(pair, ClientAuth::None);
        let strict = client(Trust::Roots(ca.roots()), None);
        let [error, alert] = handshake(strict, host, server.clone()).await;
        assert!(
            error.starts_with(REJECTED) && error.ends_with(ending),
            "{error}"
        );
        assert_eq!(alert, "remote error: tls: bad certificate");
        assert_eq!(
            handshake(client(Trust::Any, None), host, server).await,
            ["", ""]
        );
    }
}

#[tokio::test]
async fn a_trusted_ca_can_use_its_own_certificate() {
    use rcgen::ExtendedKeyUsagePurpose::{ClientAuth as Client, ServerAuth as Server};
    let ca = Ca::new("ca");
    for (case, name, expiry_year, usages, is_trusted, accepted) in [
        ("valid", "a", 3000, vec![], true, [true, true]),
        ("untrusted", "a", 3000, vec![], false, [false, false]),
        ("expired", "a", 2000, vec![], true, [false, false]),
        ("another name", "b", 3000, vec![], true, [false, true]),
        ("for servers", "a", 3000, vec![Server], true, [true, false]),
        ("for clients", "a", 3000, vec![Client], true, [false, true]),
    ] {
        let mut params = CertificateParams::new([name.to_owned()]).unwrap();
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        params.not_after = rcgen::date_time_ymd(expiry_year, 1, 1);
        params.extended_key_usages = usages;
        let own =
            Ca(CertifiedIssuer::self_signed(params, rcgen::KeyPair::generate().unwrap()).unwrap());
        let roots = if is_trusted { &own } else { &ca }.roots();
        let pair = key_pair(
            own.0.pem().as_bytes(),
            own.0.key().serialize_pem().as_bytes(),
        )
        .unwrap();

        let strict = client(Trust::Roots(roots.clone()), None);
        let [as_server, _] = handshake(strict, "a", server(pair.clone(), ClientAuth::None)).await;
        let strict = server(ca.issue("a", 3000), ClientAuth::Require(roots));
        let [_, as_client] = handshake(client(Trust::Any, Some(pair)), "a", strict).await;
        assert_eq!(
            [as_server.is_empty(), as_client.is_empty()],
            accepted,
            "{case}"
        );
    }
}

#[tokio::test]
async fn version_1_client_certificates_are_verified() {
    let ca = Ca::new("ca");
    let server = server(ca.issue("a", 3000), ClientAuth::Require(ca.roots()));
    let stolen = CertifiedKey::new(
        ca.issue_v1(3000).cert.clone(),
        ca.issue_v1(3000).key.clone(),
    );
    for (case, pair, accepted) in [
        ("valid", ca.issue_v1(3000), true),
        ("expired", ca.issue_v1(2000), false),
        ("forged", Ca::new("ca").issue_v1(3000), false),
        ("without its key", Arc::new(stolen), false),
    ] {
        for version in [&TLS12, &TLS13] {
            let policy = Policy {
                versions: vec![version],
                ..Policy::default()
            };
            let identity = Arc::new(SingleCertAndKey::from(pair.clone()));
            let client = policy
                .client(Trust::Roots(ca.roots()), Some(identity))
                .unwrap();
            let [_, error] = handshake(client, "a", server.clone()).await;
            let as_expected = if accepted {
                error.is_empty()
            } else {
                error.starts_with(REJECTED)
            };
            assert!(as_expected, "{case}, {version:?}: {error}");
        }
    }
}

#[tokio::test]
async fn a_pool_tunnels_through_a_proxy() {
    use crate::{
        Dialer,
        http::{Body, Pool},
    };
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    let ca = Ca::new("ca");
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let proxy = Dialer::tcp(&listener.local_addr().unwrap().to_string(), None);
    let tls = client(Trust::Roots(ca.roots()), None);
    let pool = Pool::new(Dialer::tcp("a.invalid:443", Some(tls))).with_proxy(proxy);
    let serve = async {
        let (mut stream, mut head) = (listener.accept().await.unwrap().0, [0; 512]);
        let length = stream.read(&mut head).await.unwrap();
        assert!(head[..length].starts_with(b"CONNECT a.invalid:443 "));
        stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await.unwrap();
        let config = server(ca.issue("a.invalid", 3000), ClientAuth::None);
        let mut stream = accept(config, Box::new(stream)).await.unwrap().stream;
        let length = stream.read(&mut head).await.unwrap();
        assert!(head[..length].starts_with(b"GET / "));
        stream
            .write_all(b"HTTP/1.1 204 No Content\r\n\r\n")
            .await
            .unwrap();
        stream
    };
    let (_open, response) = tokio::join!(serve, pool.send(http::Request::new(Body::empty())));
    assert_eq!(response.unwrap().status(), 204);
}
