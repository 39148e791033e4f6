//! Tests of `why`, `diff` and `when`, and of the causes that they report.

mod blame;
mod causes;
mod coverage;
mod diagnosis;
mod dns_dhcp_causes;
mod failure_data;
mod kb_causes;
mod measured_models;
mod mechanisms;
mod name_causes;
mod name_waits;
mod outages;
mod plain_statements;
mod refuted_fixes;
mod role_causes;
mod safe_fixes;
mod same_cause;
mod wrong_answers;
