//! Runs a scenario file as an ordinary Rust test.

#[test]
fn a_client_registers_with_the_secondary_server() -> Result<(), winstorm::Diagnostics> {
    let scenario = winstorm::Scenario::from_file(&winstorm::plugins(), "failover.toml", &[])?;
    for seed in 1..=5 {
        scenario.assert_passes(seed);
    }
    Ok(())
}
