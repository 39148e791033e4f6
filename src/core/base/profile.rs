//! A macro for declaring profiles: the settings that differ between versions of a product, each
//! with its value in every version.

/// Defines a struct and its `new` function from a single field list.
///
/// Field values may use the arguments of `new` and any variables defined in its body.
#[macro_export]
macro_rules! profile {
    (
        $(#[$about:meta])* struct $name:ident;
        $(#[$about_new:meta])* fn new($($argument:ident: $its:ty),*) { $($before:tt)* }
        $($(#[$doc:meta])* $field:ident: $type:ty = $value:expr;)*
    ) => {
        $(#[$about])*
        #[derive(Clone, PartialEq, Eq, Debug)]
        pub struct $name {
            $($(#[$doc])* pub $field: $type,)*
        }

        impl $name {
            $(#[$about_new])*
            pub fn new($($argument: $its),*) -> $name {
                $($before)*
                $name { $($field: $value,)* }
            }
        }
    };
}
