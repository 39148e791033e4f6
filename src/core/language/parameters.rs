//! Enums that a scenario writes by name, and the record of an overridden profile parameter.

use super::grammar::Kind;
use super::limits::Figure;
use winstorm_base::EnumNames;
use winstorm_wire::name_calls::CallerKind;
use winstorm_wire::name_service::NodeType;

/// A profile parameter that the file sets to a value other than the version's default.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ParameterOverride {
    /// The parameter's key, such as `renewal_interval`.
    pub key: String,
    /// The value as written in the file.
    pub value: String,
}

/// An enum whose variants a scenario file writes by name. Implement it with [`keyword_enum!`].
pub trait EnumKind: EnumNames {
    /// The kind of value that accepts exactly the names of the variants.
    const KIND: Kind = Kind::Keyword(Self::NAMES);
}

impl EnumKind for CallerKind {}
impl EnumKind for NodeType {}

/// Gives the variants of an enum their names in scenario files:
/// `keyword_enum! { Mode { "lazy" => Lazy } }`.
#[doc(hidden)]
#[macro_export]
macro_rules! __keyword_enum {
    ($type:ident $variants:tt) => {
        $crate::parameters::enum_names! { $type $variants }
        impl $crate::parameters::EnumKind for $type {}
    };
}
#[doc(inline)]
pub use __keyword_enum as keyword_enum;
#[doc(hidden)]
pub use winstorm_base::enum_names;

keyword_enum! { Figure {
    "count" => Count, "min" => Min, "p50" => P50, "p90" => P90, "p99" => P99, "max" => Max,
} }
