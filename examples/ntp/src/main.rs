//! All of winstorm's commands, with the time service added.

fn main() -> std::process::ExitCode {
    winstorm::cli::main_with(&[&winstorm_ntp::NTP])
}
