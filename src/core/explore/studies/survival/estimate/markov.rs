//! Solves continuous-time Markov chains by state reduction.
//!
//! The method never subtracts, so a probability of 1e-12 keeps its digits. It uses only the operations that
//! IEEE 754 defines exactly, so the results are the same on every platform.
//!
//! Source: Grassmann, Taksar and Heyman, "Regenerative analysis and steady state distributions for Markov
//! chains", Operations Research 33(5), 1985.

/// A chain in which every state can reach state 0.
pub(super) struct Generator {
    /// The rate from each state to each other one. The diagonal is not used.
    rates: Vec<Vec<f64>>,
}

impl Generator {
    /// Creates a chain of `states` states, without transitions.
    pub(super) fn new(states: usize) -> Generator {
        Generator { rates: vec![vec![0.0; states]; states] }
    }

    pub(super) fn add(&mut self, from: usize, to: usize, rate: f64) {
        self.rates[from][to] += rate;
    }

    /// Returns the share of time that the chain spends in each state.
    pub(super) fn stationary(mut self) -> Vec<f64> {
        let exits = self.reduce(&mut []);
        let mut shares = vec![1.0];
        for (state, exit) in exits.iter().enumerate().skip(1) {
            let inflow: f64 =
                shares.iter().zip(&self.rates).map(|(share, row)| share * row[state]).sum();
            shares.push(inflow / exit);
        }
        let total: f64 = shares.iter().sum();
        shares.iter().map(|share| share / total).collect()
    }

    /// Returns for each state the mean reward that accrues until state 0 is reached. `rewards` has the reward
    /// of each state per unit of time.
    pub(super) fn rewards_until_first(mut self, mut rewards: Vec<f64>) -> Vec<f64> {
        let exits = self.reduce(&mut rewards);
        let mut totals = vec![0.0];
        for (state, exit) in exits.iter().enumerate().skip(1) {
            let later: f64 =
                totals.iter().zip(&self.rates[state]).map(|(total, rate)| total * rate).sum();
            totals.push((rewards[state] + later) / exit);
        }
        totals
    }

    /// Removes the states from the last to the second, and passes their transitions and `rewards` on to the
    /// states that lead to them. Returns for each state the total rate to earlier ones.
    fn reduce(&mut self, rewards: &mut [f64]) -> Vec<f64> {
        let mut exits = vec![0.0; self.rates.len()];
        for state in (1..self.rates.len()).rev() {
            let mut targets =
                Vec::from_iter(self.rates[state][..state].iter().copied().enumerate());
            targets.retain(|&(_, rate)| rate > 0.0);
            let exit: f64 = targets.iter().map(|&(_, rate)| rate).sum();
            assert!(exit > 0.0, "state {state} cannot reach state 0");
            exits[state] = exit;
            for (source, row) in self.rates[..state].iter_mut().enumerate() {
                let visits = row[state] / exit;
                if visits == 0.0 {
                    continue;
                }
                for &(target, rate) in &targets {
                    row[target] += visits * rate;
                }
                if !rewards.is_empty() {
                    rewards[source] += visits * rewards[state];
                }
            }
        }
        exits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the chain of the number of failed parts, out of two that fail and are repaired independently.
    fn two_parts(failure: f64, repair: f64) -> Generator {
        let mut chain = Generator::new(3);
        for (from, to, rate) in
            [(0, 1, 2.0 * failure), (1, 2, failure), (1, 0, repair), (2, 1, 2.0 * repair)]
        {
            chain.add(from, to, rate);
        }
        chain
    }

    #[test]
    fn a_tiny_probability_keeps_its_digits() {
        let down = 1e-9 / (1.0 + 1e-9);
        let both = two_parts(1e-9, 1.0).stationary()[2];
        assert!((both / (down * down) - 1.0).abs() < 1e-12, "{both}");
    }

    #[test]
    fn the_time_until_both_parts_work_includes_further_failures() {
        // With one part down: t1 = (1 + t2) / 3, and with both: t2 = 1 / 4 + t1.
        let times = two_parts(1.0, 2.0).rewards_until_first(vec![1.0; 3]);
        assert!((times[1] - 0.625).abs() < 1e-12 && (times[2] - 0.875).abs() < 1e-12, "{times:?}");
    }
}
