//! Draws text into a bitmap with the same pixels as `plotters`, but rasterizes each glyph only once.

use plotters::style::FontDesc;
use winstorm_base::SortedMap;
use winstorm_base::pixels::{MaskPixel, blend};

/// The line height of the bundled font in its own units. At this size, all advances and kerning
/// offsets are whole numbers, so `plotters` measures them exactly.
const FONT_UNITS: f64 = 2384.0;

/// The glyphs of the bundled font that have been drawn so far.
#[derive(Default)]
pub(super) struct Glyphs {
    /// The pixels of each character, by the bits of the font size.
    masks: SortedMap<(char, u64), Vec<MaskPixel>>,
    /// The kerning offset before a character and its advance, in font units, by its predecessor.
    spacing: SortedMap<(Option<char>, char), [f32; 2]>,
}

impl Glyphs {
    /// Draws `text` into an RGB image that is `width` pixels wide. `at` is its top left corner.
    pub(super) fn draw(
        &mut self,
        (image, width): (&mut [u8], usize),
        text: &str,
        font: &FontDesc<'_>,
        at: (i32, i32),
        color: [u8; 3],
    ) {
        let size = font.get_size();
        let scale = size as f32 / FONT_UNITS as f32;
        let (mut x, mut previous) = (0f32, None);
        for c in text.chars() {
            let spacing = self.spacing.entry((previous, c));
            let [kerning, advance] = *spacing.or_insert_with(|| measure(font, previous, c));
            let mask = self.masks.entry((c, size.to_bits())).or_insert_with(|| rasterize(font, c));
            x += scale * kerning;
            blend(image, width, mask, (at.0 + x as i32, at.1), color);
            x += scale * advance;
            previous = Some(c);
        }
    }
}

/// Returns the kerning offset between `previous` and `c`, and the advance of `c`, in font units.
fn measure(font: &FontDesc<'_>, previous: Option<char>, c: char) -> [f32; 2] {
    let font = font.resize(FONT_UNITS);
    let width = |text: &[char]| {
        let (_, (width, _)) = font.layout_box(&String::from_iter(text)).expect("the bundled font");
        width as f32
    };
    let advance = width(&[c]);
    [previous.map_or(0.0, |it| width(&[it, c]) - width(&[it]) - advance), advance]
}

fn rasterize(font: &FontDesc<'_>, c: char) -> Vec<MaskPixel> {
    let mut mask = Vec::new();
    let drawn = font.draw(&c.to_string(), (0, 0), |x, y, alpha| {
        match (alpha * 256.0) as i32 {
            ..=0 => {}
            255.. => mask.push(MaskPixel { offset: (x, y), coverage: 256 }),
            coverage => mask.push(MaskPixel { offset: (x, y), coverage }),
        }
        Ok::<(), ()>(())
    });
    assert!(matches!(drawn, Ok(Ok(()))), "the bundled font can be drawn");
    mask
}
