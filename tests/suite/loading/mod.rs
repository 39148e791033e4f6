//! Tests of the scenario language with all plugins, and of its diagnostics.

mod cascading_errors;
mod each_of;
mod forgiving_language;
mod hints;
mod ineffective_settings;
mod keywords;
mod language;
mod reference;
mod scenario_errors;
mod service_descriptions;
mod templates;
