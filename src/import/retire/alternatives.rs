//! The alternatives of a scenario's guesses, under which a fix must work too.

use super::baseline::{Baseline, Pair, baseline};
use super::changes::Changes;
use super::rollout::client_settings;
use super::site::guesses_path;
use super::site::{Site, host_path};
use winstorm_base::{SortedMap, SortedSet, unique_in_order};
use winstorm_dhcp::model::keys::{ScopeKeys, ServerKeys, server_key};
use winstorm_language::document::{Entry, Item, Toml, override_value, write_value};
use winstorm_language::tables::GuessKeys;
use winstorm_scenario::Plan;
use winstorm_scenario::metrics::impact::Impact;

/// An alternative of a guess, or a combination of alternatives.
pub struct Alternative {
    /// The indices of the guesses, each with the index of its alternative.
    chosen: Vec<(usize, usize)>,
    pub(super) overrides: Vec<String>,
    /// The guess and what would settle it.
    pub(super) description: String,
    /// The results before the change, of the pairs that the guess concerns. An alternative may alter
    /// other lookups as a side effect of the way in which it is simulated.
    pub(super) baseline: Baseline,
}

impl Alternative {
    /// Describes the alternatives `chosen`, under which `plan` had `impact`. `chosen` has the form
    /// that [`Plan::with_alternatives`] takes.
    pub fn new(plan: &Plan, chosen: &[(usize, usize)], impact: &Impact) -> Alternative {
        let guesses = || chosen.iter().map(|&(guess, index)| (&plan.impact_guesses[guess], index));
        let hosts = SortedMap::from_iter(plan.host_refs().map(|host| (plan.name_of(host), host)));
        let mut baseline = baseline(&impact.pairs);
        baseline.retain(|(id, name): &Pair, _| {
            hosts
                .get(&**id)
                .is_some_and(|&host| guesses().any(|(guess, _)| guess.concerns(host, *name)))
        });
        let sources = unique_in_order(guesses().map(|(guess, _)| &*guess.settled_by)).join("; ");
        let unknown =
            unique_in_order(guesses().map(|(guess, _)| &*guess.unknown)).join(", together with ");
        // If two guesses set the same key, the later one wins, as in `Plan::with_alternatives`.
        let path = |text: &str| text.split_once('=').map(|(path, _)| path.to_string());
        let mut overrides: Vec<String> = Vec::new();
        for later in guesses().map(|(guess, index)| &guess.alternatives[index]) {
            let paths = SortedSet::from_iter(later.iter().map(|setting| path(setting)));
            overrides.retain(|setting| !paths.contains(&path(setting)));
            overrides.extend(later.iter().cloned());
        }
        Alternative {
            chosen: chosen.to_vec(),
            overrides,
            description: format!("{unknown} (to settle it: {sources})"),
            baseline,
        }
    }

    /// Returns `true` if the alternative only lets other DHCP servers answer. That happens to some
    /// client sooner or later, so the changes for it are needed in any case.
    pub(super) fn is_inevitable(&self) -> bool {
        let mut paths = self.overrides.iter().filter_map(|text| text.split('=').next());
        let scopes = format!(".{}.", server_key(ServerKeys::SCOPES));
        let active = format!(".{}", ScopeKeys::ACTIVE);
        paths.all(|path| path.contains(&scopes) && path.ends_with(&active))
    }

    /// Returns `true` if one of the guesses, which are those of `base`, concerns a pair of `site`.
    pub(super) fn concerns(&self, base: &Plan, site: &Site, (id, name): &Pair) -> bool {
        let mut guesses =
            self.chosen.iter().filter_map(|&(guess, _)| base.impact_guesses.get(guess));
        site.hosts
            .get(id)
            .is_some_and(|host| guesses.any(|guess| guess.concerns(host.index, *name)))
    }
}

/// Returns the override that adds the client settings of `changes` to the guesses of `base`.
/// Without it, an alternative that sets the same key as the fix would undo the fix.
///
/// `likeliest` is the site without alternatives, and `others` has the site under each alternative.
pub(super) fn guesses_override(
    base: &Plan,
    likeliest: &Site,
    others: &[(&Alternative, Site)],
    changes: &Changes,
) -> Option<String> {
    let mut guesses = base.source.get(&guesses_path())?.clone();
    let common = SortedSet::from_iter(client_settings(likeliest, changes));
    for (alternative, site) in others {
        let &[(guess, index)] = &alternative.chosen[..] else { continue };
        let entries = entries_of(&mut guesses, guess, index)?;
        let mentioned = alternative.overrides.join("\n");
        let mut settings = SortedMap::new();
        for setting in client_settings(site, changes) {
            // A common setting must be repeated if the alternative would override it.
            if mentioned.contains(&format!("{}=", setting.key)) || !common.contains(&setting) {
                settings.insert(host_path(&setting.entry, &setting.key), setting.value);
            }
        }
        entries.retain(|entry| !settings.contains_key(&entry.key));
        for (key, value) in settings {
            let node = override_value(0, 0, &value);
            entries.push(Entry { key, key_span: node.span, node });
        }
    }
    Some(format!("impact.guess={}", write_value(&guesses)))
}

/// Returns the paths and values of one alternative in the list `guesses`.
fn entries_of(guesses: &mut Item, guess: usize, index: usize) -> Option<&mut Vec<Entry>> {
    fn entries(item: &mut Item) -> Option<&mut Vec<Entry>> {
        if let Toml::Table(table) = &mut item.value { Some(&mut table.entries) } else { None }
    }
    let Toml::List(all) = &mut guesses.value else { return None };
    let alternatives =
        entries(all.get_mut(guess)?)?.iter_mut().find(|entry| entry.key == GuessKeys::ALTERNATIVES);
    entries(&mut entries(&mut alternatives?.node)?.get_mut(index)?.node)
}
