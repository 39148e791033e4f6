//! Tests of `/health`: its HTTP methods, and ports that another program takes.

use super::address;
use super::admin::admin;
use crate::support::assert_contains;
use crate::support::loopback::{Client, Folder, Server};
use crate::support::program::wait_for;
use socket2::{Domain, Socket, Type};
use std::io::{Read, Write};
use std::net::{SocketAddrV4, TcpStream};

const METRICS_PORT: u16 = 21_914;

fn start(at: u8, folder: &Folder, options: &[&str]) -> Server {
    let metrics = format!("{}:{METRICS_PORT}", address(at));
    Server::start(address(at), folder, &[&["--metrics", &metrics], options].concat())
}

/// Returns the header and the body of the response to `request`, a method and a path.
fn ask(server: &Server, request: &str) -> (String, String) {
    let mut stream = TcpStream::connect((server.address, METRICS_PORT)).expect("a connection");
    write!(stream, "{request} HTTP/1.1\r\n\r\n").expect("sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    let (header, body) = response.split_once("\r\n\r\n").expect("a header");
    (header.into(), body.into())
}

/// Binds a socket as nmbd does.
fn bind_shared(at: SocketAddrV4) -> Socket {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, None).expect("a socket");
    socket.set_reuse_address(true).expect("a setting");
    socket.bind(&at.into()).expect("a shared port");
    socket
}

#[test]
fn head_is_answered_like_get_without_the_body() {
    let folder = Folder::new();
    let server = start(10, &folder, &[]);
    for (path, status) in [("/health", "200"), ("/metrics?x=1", "200"), ("/other", "404")] {
        let (header, body) = ask(&server, &format!("HEAD {path}"));
        assert!(header.starts_with(&format!("HTTP/1.1 {status} ")), "{path}: {header}");
        assert_eq!(body, "", "{path}");
    }
    assert_eq!(ask(&server, "HEAD /health").0, ask(&server, "GET /health").0);
    assert_contains(&ask(&server, "POST /health").0, &["HTTP/1.1 405 ", "Allow: GET, HEAD"]);
}

#[test]
fn a_port_that_another_program_takes_makes_the_server_unhealthy_until_it_is_free() {
    let folder = Folder::new();
    let listen = [11, 12].map(|n| address(n).to_string());
    let mut server = start(11, &folder, &["--listen", &listen[0], "--listen", &listen[1]]);
    for taken in [11, 12] {
        let at = SocketAddrV4::new(address(taken), server.names().port());
        let other = bind_shared(at);
        let problem = format!("another program has bound UDP port {at}");
        server.wait_for_log(&problem);
        let (header, body) = ask(&server, "GET /health");
        assert!(header.starts_with("HTTP/1.1 503 "), "{header}");
        assert_eq!(body.lines().count(), 1, "{body}");
        assert_contains(&body, &[&problem]);
        assert_eq!(ask(&server, "HEAD /health"), (header, String::new()));
        assert_contains(&admin(1, &folder, "status").stdout, &[&problem]);
        drop(other);
        wait_for("health", || ask(&server, "GET /health").1 == "ok\n");
    }
    assert_eq!(Client::new(address(13), &server).query("NOBODY", 0x20), None);
}
