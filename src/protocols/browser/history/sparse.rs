//! An array with a value for every server of the plan, of which one subnet may see only a few.

const PAGE_LEN: usize = 64;

/// An unbounded array whose elements start as the default value. Memory is allocated in pages, when
/// an element is first written.
#[derive(Clone, Debug, Default)]
pub(super) struct SparseArray<T>(Vec<Option<Box<[T; PAGE_LEN]>>>);

impl<T: Copy + Default> SparseArray<T> {
    pub(super) fn get(&self, index: usize) -> T {
        let page = self.0.get(index / PAGE_LEN).and_then(Option::as_ref);
        page.map_or_else(T::default, |page| page[index % PAGE_LEN])
    }

    /// Prefetches an element into the processor's cache.
    #[inline]
    pub(super) fn prefetch(&self, index: usize) {
        if let Some(Some(page)) = self.0.get(index / PAGE_LEN) {
            winstorm_base::prefetch(&page[index % PAGE_LEN]);
        }
    }

    #[inline]
    pub(super) fn get_mut(&mut self, index: usize) -> &mut T {
        let page = index / PAGE_LEN;
        if page >= self.0.len() {
            self.0.resize(page + 1, None);
        }
        &mut self.0[page].get_or_insert_with(|| Box::new([T::default(); PAGE_LEN]))
            [index % PAGE_LEN]
    }

    /// Returns the elements with their indices, in order. Elements that have the default value may
    /// be left out.
    pub(super) fn iter(&self) -> impl Iterator<Item = (usize, T)> {
        let pages = self.0.iter().enumerate();
        let pages = pages.filter_map(|(number, page)| Some((number * PAGE_LEN, page.as_ref()?)));
        pages.flat_map(|(first, page)| (first..).zip(page.iter().copied()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_written_pages_are_stored() {
        let mut array = SparseArray::default();
        (*array.get_mut(5000), *array.get_mut(63)) = (1u8, 2);
        assert_eq!([63, 64, 5000, 9000].map(|index| array.get(index)), [2, 0, 1, 0]);
        assert!(array.iter().filter(|entry| entry.1 > 0).eq([(63, 2), (5000, 1)]));
        assert_eq!(array.iter().count(), 2 * PAGE_LEN);
    }
}
