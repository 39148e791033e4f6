//! The expansion of `#[derive(Profile)]`.
//!
//! Profiles have hundreds of keys, so a key expands only to data and to one arm of a `match`.

use crate::attributes::Attributes;
use crate::field::{check_kind, help_of, name_constant, named_fields};
use proc_macro2::{Span, TokenStream};
use quote::{ToTokens, format_ident, quote, quote_spanned};
use syn::ext::IdentExt;
use syn::{Attribute, DeriveInput, Error, ExprTuple, Ident, LitStr, Result};

const FIELD_ATTRIBUTES: &[&str] = &["range", "kind", "registry", "skip", "advanced", "setting"];
const PART_ATTRIBUTES: &[&str] =
    &["name", "at", "help", "range", "kind", "registry", "skip", "advanced", "setting"];

/// A field of a profile, or a part of a field.
struct Parameter {
    name: String,
    /// The location of errors.
    span: Span,
    /// The path from the profile to the value, such as `os_version[0]`.
    place: TokenStream,
    /// The help text, or `None` if the parameter has no key.
    help: Option<String>,
    /// The expression for the `Kind` of the value's type.
    natural_kind: TokenStream,
    attributes: Attributes,
}

/// Expands the derive. `support` is the path of the items that the generated code uses.
pub(crate) fn expand(input: &DeriveInput, support: &TokenStream) -> Result<TokenStream> {
    let DeriveInput { ident, vis, .. } = input;
    let condition = feature_of(input)?.map(|feature| quote!(#[cfg(feature = #feature)]));

    let mut constants = Vec::new();
    let mut keys = Vec::new();
    let mut arms = Vec::new();
    let mut registry_values = Vec::new();
    for parameter in parameters_of(input)? {
        let Parameter { name, span, place, .. } = &parameter;
        if let Some(help) = &parameter.help {
            constants.push(name_constant(vis, &format_ident!("{}", name.to_uppercase()), name));
            let index = keys.len();
            let profile = quote!(self);
            arms.push(quote_spanned!(*span=> #index => &mut #profile.#place));
            let (key, advanced) = (parameter.key(help), parameter.attributes.has("advanced"));
            let setting = ["setting", "registry"].iter().any(|name| parameter.attributes.has(name));
            keys.push(quote!(__derive::Key { advanced: #advanced, is_setting: #setting, ..#key }));
        }
        if let Some(registry) = &parameter.attributes.registry {
            registry_values.push(parameter.registry_value(registry)?);
        }
    }
    if !registry_values.is_empty() {
        constants.push(quote! {
            /// The registry values that set fields, in the order of the fields.
            #vis const REGISTRY_VALUES: &[::winstorm_registry::services::ProfileValue<Self>] = {
                use ::winstorm_registry::services::{Conversion, Encoding, ProfileValue};
                &[#(#registry_values),*]
            };
        });
    }

    Ok(quote! {
        #[allow(dead_code)]
        impl #ident {
            #(#constants)*
        }

        #condition
        const _: () = {
            use #support as __derive;

            // Unlike an associated constant, this one is checked even if nothing uses it.
            const __KEYS: &[__derive::Key] = &__derive::with_defaults::<#ident, _>([#(#keys),*]);

            impl __derive::Profile for #ident {
                const KEYS: &'static [__derive::Key] = __KEYS;

                fn parameter_mut(&mut self, index: usize) -> &mut dyn __derive::Parameter {
                    match index {
                        #(#arms,)*
                        _ => panic!("the profile has no key with this index"),
                    }
                }
            }
        };
    })
}

/// Returns the feature in `#[profile(feature = "...")]`.
fn feature_of(input: &DeriveInput) -> Result<Option<LitStr>> {
    let mut feature = None;
    for attribute in &input.attrs {
        let path = attribute.path();
        if path.is_ident("profile") {
            attribute.parse_nested_meta(|meta| {
                if !meta.path.is_ident("feature") || feature.is_some() {
                    return Err(meta.error("expected `feature`, at most once"));
                }
                feature = Some(meta.value()?.parse()?);
                Ok(())
            })?;
        } else if path.is_ident("key") || path.is_ident("part") {
            return Err(Error::new_spanned(attribute, "write `#[profile(...)]` on a struct"));
        }
    }
    Ok(feature)
}

fn parameters_of(input: &DeriveInput) -> Result<Vec<Parameter>> {
    let mut parameters = Vec::new();
    for field in &named_fields(input)?.named {
        let attributes = Attributes::of_field(field, FIELD_ATTRIBUTES)?;
        let mut has_parts = false;
        for attribute in &field.attrs {
            if attribute.path().is_ident("part") {
                parameters.push(Parameter::of_part(attribute, &input.ident)?);
                has_parts = true;
            }
        }
        if !has_parts {
            parameters.push(Parameter::of_field(field, attributes)?);
        } else if !attributes.is_empty() {
            return Err(Error::new_spanned(&field.ident, "`key` cannot be combined with `part`"));
        }
    }
    Ok(parameters)
}

impl Parameter {
    fn of_field(field: &syn::Field, attributes: Attributes) -> Result<Parameter> {
        let ident = field.ident.as_ref().expect("the fields are named");
        let span = ident.span();
        let value_type = &field.ty;
        Ok(Parameter {
            name: ident.unraw().to_string(),
            span,
            place: ident.to_token_stream(),
            help: if attributes.has("skip") { None } else { Some(help_of(field)?) },
            natural_kind: quote_spanned!(span=> <#value_type as __derive::Value>::KIND),
            attributes,
        })
    }

    fn of_part(attribute: &Attribute, profile: &Ident) -> Result<Parameter> {
        let attributes = Attributes::parse(attribute, PART_ATTRIBUTES)?;
        let error = |message| Err(Error::new_spanned(attribute, message));
        let Some(name) = &attributes.name else { return error("a part needs a `name`") };
        if !attributes.has("skip") {
            if attributes.at.is_none() || attributes.help.is_none() {
                return error("a part needs `at` and `help`, or `skip`");
            }
            // The name of a key also becomes that of a constant.
            name.parse_with(Ident::parse_any)?;
        }
        let place = attributes.at.to_token_stream();
        Ok(Parameter {
            name: name.value(),
            span: name.span(),
            help: attributes.help.as_ref().map(LitStr::value),
            natural_kind: quote!(__derive::kind_at(|profile: &mut #profile| &mut profile.#place)),
            place,
            attributes,
        })
    }

    /// Returns a constant expression for the `Key`.
    fn key(&self, help: &str) -> TokenStream {
        let Parameter { name, natural_kind, .. } = self;
        let Some(kind) = &self.attributes.kind else {
            return quote!(__derive::key(#name, #natural_kind, #help));
        };
        let check = check_kind(name, natural_kind, self.span);
        quote!({
            const KIND: __derive::Kind = #kind;
            #check
            __derive::key(#name, KIND, #help)
        })
    }

    /// Returns a constant expression for the `ProfileValue`.
    fn registry_value(&self, registry: &ExprTuple) -> Result<TokenStream> {
        let Parameter { name: key, place, .. } = self;
        let (path, name, conversion) = match Vec::from_iter(&registry.elems)[..] {
            [path, name] => (path, name, quote!(None)),
            [path, name, encoding] => {
                let conversion = quote!(Some(Conversion {
                    load: |profile, value| Encoding::load(&#encoding, &mut profile.#place, value),
                    store: |profile| Encoding::store(&#encoding, &profile.#place),
                    copy: |profile, source| profile.#place.clone_from(&source.#place),
                }));
                (path, name, conversion)
            }
            _ => {
                let message = "expected `(path, name)` or `(path, name, encoding)`";
                return Err(Error::new_spanned(registry, message));
            }
        };
        Ok(quote! {
            ProfileValue::<Self> { key: #key, path: #path, name: #name, conversion: #conversion }
        })
    }
}
