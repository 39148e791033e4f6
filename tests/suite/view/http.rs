//! The command and the access checks of its server.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};

struct Server {
    child: Child,
    host: String,
    secret: String,
}

fn view() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_winstorm"));
    command.args(["view", "--no-open"]);
    command
}

impl Server {
    fn start() -> Server {
        let mut child = view().stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let url = BufReader::new(child.stdout.take().unwrap()).lines().next().unwrap().unwrap();
        let parts = Vec::from_iter(url.split('/'));
        Server { child, host: parts[2].into(), secret: parts[3].into() }
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = (self.child.kill(), self.child.wait());
    }
}

#[test]
fn a_request_needs_the_secret_the_host_and_the_origin() {
    let (server, other) = (Server::start(), Server::start());
    assert!(server.host.starts_with("127.0.0.1:") && server.secret.len() == 32);
    for (status, request, host, origin) in [
        (200, "GET /SECRET/", "HOST", None),
        (200, "POST /SECRET/api", "HOST", Some("http://HOST")),
        (404, "GET /SECRET/Cargo.toml", "HOST", None),
        (403, "GET //", "HOST", None),
        (403, &format!("GET /{}/", other.secret), "HOST", None),
        (403, "GET /SECRET/", &server.host.replace("127.0.0.1", "example.com"), None),
        (403, "POST /SECRET/api", "HOST", None),
        (403, "POST /SECRET/api", "HOST", Some(&format!("http://{}", other.host))),
    ] {
        let origin = origin.map_or(String::new(), |origin| format!("Origin: {origin}\r\n"));
        let request =
            format!("{request} HTTP/1.1\r\nHost: {host}\r\n{origin}Connection: close\r\n\r\n");
        let (mut stream, mut response) = (TcpStream::connect(&server.host).unwrap(), String::new());
        stream
            .write_all(
                request.replace("HOST", &server.host).replace("SECRET", &server.secret).as_bytes(),
            )
            .unwrap();
        stream.read_to_string(&mut response).unwrap();
        assert!(response.starts_with(&format!("HTTP/1.1 {status}")), "{request}{response}");
        assert!(response.contains("default-src 'none'"));
    }
}

#[test]
fn a_missing_file_and_a_busy_port_are_errors() {
    let server = Server::start();
    let port = format!("--port={}", server.host.split_once(':').unwrap().1);
    for (argument, code, message) in
        [("missing.toml", 2, "cannot read missing.toml"), (&port, 4, "cannot listen on port")]
    {
        let output = view().arg(argument).output().unwrap();
        assert!(
            output.status.code() == Some(code)
                && String::from_utf8_lossy(&output.stderr).contains(message),
            "{output:?}"
        );
    }
}
