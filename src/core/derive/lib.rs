//! The derive macros for the keys of scenario files, which `winstorm-language` documents and tests,
//! and the checksum of a crate's sources.

mod attributes;
mod field;
mod keys;
mod profile;
mod sources;

use proc_macro::TokenStream;
use quote::quote;
use syn::{DeriveInput, Error, parse_macro_input};

/// Declares each field of a struct as a key of a scenario table. See the trait `Keys`.
#[proc_macro_derive(Keys, attributes(keys, key))]
pub fn derive_keys(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    let support = quote!(::winstorm_language::keys::__derive);
    keys::expand(&input, &support).unwrap_or_else(Error::into_compile_error).into()
}

/// Declares each field of a struct as a key of a scenario table, in a crate that depends only on
/// `winstorm`. See the trait `Keys`.
#[proc_macro_derive(PluginKeys, attributes(keys, key))]
pub fn derive_plugin_keys(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    let support = quote!(::winstorm::language::__derive);
    keys::expand(&input, &support).unwrap_or_else(Error::into_compile_error).into()
}

/// Declares each field of a profile as a key that overrides the field. See the trait `Profile`.
#[proc_macro_derive(Profile, attributes(profile, key, part))]
pub fn derive_profile(input: TokenStream) -> TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    let support = quote!(::winstorm_language::profile::__derive);
    profile::expand(&input, &support).unwrap_or_else(Error::into_compile_error).into()
}

/// Expands to a `u32` that changes with the Rust sources of the calling crate, apart from its tests.
///
/// The number is the same on every platform, in every profile and with any features.
#[proc_macro]
pub fn source_checksum(input: TokenStream) -> TokenStream {
    parse_macro_input!(input as syn::parse::Nothing);
    sources::expand().unwrap_or_else(Error::into_compile_error).into()
}
