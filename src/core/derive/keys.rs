//! The expansion of `#[derive(Keys)]`.

use crate::field::{Role, name_constant, named_fields, with_static_lifetimes};
use proc_macro2::TokenStream;
use quote::{format_ident, quote, quote_spanned};
use syn::{DeriveInput, Error, Ident, LitStr, Result};

/// The contents of `#[keys(...)]`.
#[derive(Default)]
struct Attributes {
    table: Option<LitStr>,
    services: Option<Ident>,
}

/// The pieces of code that the fields contribute.
#[derive(Default)]
struct Pieces {
    /// A constant of the type `Key` for each key.
    declarations: Vec<TokenStream>,
    /// An associated constant with the name of each key.
    names: Vec<TokenStream>,
    /// Slices that together hold the keys of the table.
    lists: Vec<TokenStream>,
    choices: Vec<TokenStream>,
    /// Assertions about how the fields fit together. Each has the location of its field.
    checks: Vec<TokenStream>,
    /// The initializer of each field.
    readers: Vec<TokenStream>,
}

/// Expands the derive. `support` is the path of the items that the generated code uses.
pub(crate) fn expand(input: &DeriveInput, support: &TokenStream) -> Result<TokenStream> {
    let DeriveInput { ident, vis, generics, .. } = input;
    let Attributes { table, services } = Attributes::parse(input)?;
    let Pieces { declarations, names, lists, choices, checks, readers } = Pieces::of(input)?;
    let has_choice = !choices.is_empty();
    let lifetime = match generics.lifetimes().next() {
        Some(lifetime) => quote!(#lifetime),
        None => quote!('a),
    };

    let mut as_table = TokenStream::new();
    if let Some(what) = table {
        let services = keyword_kind(services);
        as_table = quote! {
            // Tables are compared by address, which only a static keeps.
            static __SPEC: __derive::Spec = __derive::Spec {
                what: #what,
                keys: __KEYS,
                choices: &[#(#choices),*],
                services: #services,
            };

            impl #generics #ident #generics {
                /// The specification of the table.
                #vis const SPEC: &'static __derive::Spec = &__SPEC;
            }

            impl<#lifetime> __derive::Value<#lifetime> for #ident #generics {
                const KIND: __derive::Kind = __derive::Kind::Table(Self::SPEC);

                fn from_item(item: &#lifetime __derive::Item, _: &__derive::Kind) -> Option<Self> {
                    Some(<Self as __derive::Keys>::read(item.table()?))
                }
            }
        };
    } else if services.is_some() || has_choice {
        return Err(Error::new(
            ident.span(),
            "`services` and `one_of` need `#[keys(table = ...)]`",
        ));
    }

    Ok(quote! {
        const _: () = {
            use #support as __derive;

            #(#declarations)*
            const __LISTS: &[&[__derive::Key]] = &[#(#lists),*];
            const __KEYS: &[__derive::Key] =
                &__derive::concat::<{ __derive::total_length(__LISTS) }>(__LISTS);
            const __HAS_CHOICE: bool = #has_choice;
            #(#checks)*

            #[allow(dead_code)]
            impl #generics #ident #generics {
                #(#names)*
            }

            impl<#lifetime> __derive::Keys<#lifetime> for #ident #generics {
                const KEYS: &'static [__derive::Key] = __KEYS;
                const HAS_CHOICE: bool = __HAS_CHOICE;

                fn read(table: &#lifetime __derive::Table) -> Self {
                    Self { #(#readers),* }
                }
            }

            #as_table
        };
    })
}

impl Attributes {
    fn parse(input: &DeriveInput) -> Result<Attributes> {
        let mut parsed = Attributes::default();
        for attribute in &input.attrs {
            if attribute.path().is_ident("key") {
                return Err(Error::new_spanned(attribute, "write `#[keys(...)]` on a struct"));
            }
            if !attribute.path().is_ident("keys") {
                continue;
            }
            attribute.parse_nested_meta(|meta| {
                if meta.path.is_ident("table") && parsed.table.is_none() {
                    parsed.table = Some(meta.value()?.parse()?);
                } else if meta.path.is_ident("services") && parsed.services.is_none() {
                    parsed.services = Some(meta.value()?.parse()?);
                } else {
                    return Err(meta.error("expected `table` or `services`, each at most once"));
                }
                Ok(())
            })?;
        }
        Ok(parsed)
    }
}

impl Pieces {
    fn of(input: &DeriveInput) -> Result<Pieces> {
        let mut pieces = Pieces::default();
        for field in &named_fields(input)?.named {
            let ident = field.ident.as_ref().expect("the fields are named");
            let static_type = with_static_lifetimes(&field.ty);
            let inner_keys = quote!(<#static_type as __derive::Keys>::KEYS);
            let reader = match Role::parse(field, ident)? {
                Role::Key(key) => {
                    let (constant, name) = (key.constant(), key.name());
                    let declared = format_ident!("__KEY_{constant}");
                    let declaration = key.declaration();
                    pieces
                        .declarations
                        .push(quote!(const #declared: __derive::Key = #declaration;));
                    pieces.names.push(name_constant(&input.vis, &constant, name));
                    pieces.add_list(quote!(&[#declared]), ident);
                    key.reader(&declared)
                }
                Role::Flatten => {
                    pieces.add_list(inner_keys, ident);
                    pieces.checks.push(quote_spanned! {ident.span()=>
                        assert!(
                            __HAS_CHOICE || !<#static_type as __derive::Keys>::HAS_CHOICE,
                            "`flatten` would lose the `one_of` keys of this struct"
                        );
                    });
                    quote!(__derive::Keys::read(table))
                }
                Role::OneOf { decides, keywords } => {
                    let keywords = keyword_kind(keywords);
                    pieces.choices.push(quote! {
                        __derive::Choice {
                            decides: #decides,
                            keywords: #keywords,
                            fixed: #inner_keys,
                        }
                    });
                    quote!(__derive::Keys::read(table))
                }
            };
            pieces.readers.push(quote!(#ident: #reader));
        }
        Ok(pieces)
    }

    /// Adds the slice of `keys` that `field` declares.
    fn add_list(&mut self, keys: TokenStream, field: &Ident) {
        let index = self.lists.len();
        self.lists.push(keys);
        self.checks.push(quote_spanned! {field.span()=>
            assert!(__derive::has_new_names(__LISTS, #index), "two keys have the same name");
        });
    }
}

fn keyword_kind(variant: Option<Ident>) -> TokenStream {
    match variant {
        Some(variant) => quote!(Some(__derive::KeywordKind::#variant)),
        None => quote!(None),
    }
}
