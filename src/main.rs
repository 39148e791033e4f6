//! The `winstorm` program: the command-line interface with the built-in plugins.

fn main() -> std::process::ExitCode {
    winstorm::cli::main(&winstorm::plugins())
}
