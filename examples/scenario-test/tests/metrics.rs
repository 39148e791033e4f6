//! Reads a metric from the runs of many seeds.

#[test]
fn no_registration_takes_ten_seconds() -> Result<(), winstorm::Diagnostics> {
    let overrides = ["duration=20min"];
    let scenario =
        winstorm::Scenario::from_file(&winstorm::plugins(), "failover.toml", &overrides)?;
    for seed in 1..=20 {
        let result = scenario.run(seed);
        let time = result.metric("client.register_time").expect("the client registers");
        assert_eq!(time.unit, "s");
        // A lower bound means that a registration was still in progress when the run ended.
        assert!(time.max < 10.0 && !time.is_lower_bound, "seed {seed}: {} s", time.max);
    }
    Ok(())
}
