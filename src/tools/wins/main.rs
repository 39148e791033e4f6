//! The `winstorm-wins` program.

fn main() -> std::process::ExitCode {
    winstorm_wins::main()
}
