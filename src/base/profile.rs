//! What differs between the versions of a product, each field with its value in every version.

/// Makes a struct and its `new` from one list. The values may use the arguments of `new`, and what its body
/// defines.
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
