//! A minimal, non-blocking HTTP server for Prometheus that serves one request for `/metrics` or
//! `/health` per connection.

use crate::options::ServeError;
use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Registry, Token};
use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read, Write};
use std::net::{Ipv4Addr, SocketAddr};

/// Maximum number of open connections. A new connection evicts the oldest, so idle connections
/// cannot lock others out.
const SCRAPES_MAX: usize = 16;
/// Maximum length of a request in bytes.
const REQUEST_LEN_MAX: usize = 8192;

/// The `--metrics` listener and its connections, which all share one poll token.
#[derive(Debug)]
pub(crate) struct MetricsPort {
    listener: TcpListener,
    token: Token,
    scrapes: VecDeque<Scrape>,
}

#[derive(Debug)]
struct Scrape {
    stream: TcpStream,
    request: Vec<u8>,
    /// The unsent part of the response. Empty until the request is complete.
    unsent: Vec<u8>,
}

impl MetricsPort {
    pub(crate) fn open(
        at: SocketAddr,
        registry: &Registry,
        token: Token,
    ) -> Result<Self, ServeError> {
        let refused = |error| bind_error(at, error);
        let mut listener = TcpListener::bind(at).map_err(refused)?;
        registry.register(&mut listener, token, Interest::READABLE).map_err(refused)?;
        tracing::info!("serving metrics at http://{}/metrics", listener.local_addr().unwrap_or(at));
        Ok(MetricsPort { listener, token, scrapes: VecDeque::new() })
    }

    /// Advances the open metrics connections and accepts new ones, without blocking.
    ///
    /// One call accepts a limited number of connections. Each accepted connection immediately
    /// raises a writable event, which causes another call that accepts any remaining ones.
    /// `problems` are the reasons why the server is unhealthy.
    pub(crate) fn serve_ready(
        &mut self,
        registry: &Registry,
        problems: &[String],
        page: impl Fn() -> String,
    ) {
        self.scrapes.retain_mut(|scrape| {
            scrape
                .advance(problems, &page)
                .is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
        });
        for (mut stream, _) in (0..SCRAPES_MAX).map_while(|_| self.listener.accept().ok()) {
            let both = Interest::READABLE | Interest::WRITABLE;
            if registry.register(&mut stream, self.token, both).is_ok() {
                if self.scrapes.len() == SCRAPES_MAX {
                    self.scrapes.pop_back();
                    tracing::warn!(
                        "--metrics: closed the oldest connection, because {SCRAPES_MAX} were open"
                    );
                }
                self.scrapes.push_front(Scrape { stream, request: Vec::new(), unsent: Vec::new() });
            }
        }
    }
}

/// Checks that a listener for metrics can be bound to `at`.
///
/// `coming` is the IP address that this host is about to take over. If `at` uses that address, the
/// check passes even if the host does not have the address yet.
pub(crate) fn try_port(at: SocketAddr, coming: Ipv4Addr) -> Result<(), ServeError> {
    match TcpListener::bind(at) {
        Err(error) if error.kind() == ErrorKind::AddrNotAvailable && at.ip() == coming => Ok(()),
        tried => tried.map(drop).map_err(|error| bind_error(at, error)),
    }
}

fn bind_error(at: SocketAddr, error: io::Error) -> ServeError {
    ServeError::Socket(format!("--metrics {at}: {error}"))
}

impl Scrape {
    /// Reads the request and writes the response, until finished or the socket would block.
    fn advance(&mut self, problems: &[String], page: impl Fn() -> String) -> io::Result<()> {
        let mut piece = [0; REQUEST_LEN_MAX];
        while self.unsent.is_empty() {
            let count = self.stream.read(&mut piece)?;
            self.request.extend(&piece[..count]);
            if self.request.len() > REQUEST_LEN_MAX {
                tracing::warn!("--metrics: refused a request of more than {REQUEST_LEN_MAX} bytes");
                return Err(ErrorKind::InvalidData.into());
            }
            if count == 0 {
                return Err(ErrorKind::InvalidData.into());
            }
            if self.request.windows(4).any(|end| end == b"\r\n\r\n") {
                self.unsent = response(&self.request, problems, &page).into_bytes();
            }
        }
        while !self.unsent.is_empty() {
            let count = self.stream.write(&self.unsent)?;
            self.unsent.drain(..count);
        }
        Ok(())
    }
}

/// Returns the response to `request`. That to HEAD lacks only the body (RFC 9110 section 9.3.2).
fn response(request: &[u8], problems: &[String], page: impl Fn() -> String) -> String {
    let mut words = request.split(|byte| b" ?".contains(byte));
    let method = words.next().unwrap_or_default();
    let path = words.next().unwrap_or_default();
    let (status, body) = match path {
        _ if method != b"GET" && method != b"HEAD" => {
            ("405 Method Not Allowed", "only GET and HEAD are supported\n".to_string())
        }
        b"/metrics" => ("200 OK", page()),
        b"/health" if problems.is_empty() => ("200 OK", "ok\n".to_string()),
        b"/health" => ("503 Service Unavailable", problems.join("\n") + "\n"),
        _ => ("404 Not Found", "only /metrics and /health exist\n".to_string()),
    };
    let header = format!(
        "HTTP/1.1 {status}\r\nAllow: GET, HEAD\r\nContent-Type: text/plain; version=0.0.4; \
         charset=utf-8\r\nContent-Length: {}\r\nConnection: close\r\n\r\n",
        body.len()
    );
    if method == b"HEAD" { header } else { header + &body }
}
