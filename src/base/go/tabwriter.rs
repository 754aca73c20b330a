//! Aligned columns, as Go's `text/tabwriter` lays them out.

/// The distance between a terminal's tab stops.
const TAB_WIDTH: usize = 8;

/// The settings of a `tabwriter.Writer`.
#[derive(Debug, Clone, Copy)]
pub struct Layout {
    /// The width of the narrowest column, including its padding.
    pub min_width: usize,
    /// The gap after the widest cell of a column.
    pub padding: usize,
    pads_with_tabs: bool,
}

impl Layout {
    /// A layout that pads cells with spaces.
    pub const fn spaces(min_width: usize, padding: usize) -> Self {
        Self {
            min_width,
            padding,
            pads_with_tabs: false,
        }
    }

    /// A layout that pads cells with tabs, so that columns start at tab stops.
    pub const fn tabs(min_width: usize, padding: usize) -> Self {
        Self {
            min_width,
            padding,
            pads_with_tabs: true,
        }
    }

    /// Aligns rows of cells, one row per line.
    pub fn table(self, rows: &[Vec<String>]) -> String {
        let text: String = rows.iter().map(|row| row.join("\t") + "\n").collect();
        self.format(&text)
    }

    fn pad(self, cell: &str, width: usize) -> String {
        let used = cell.chars().count();
        if self.pads_with_tabs {
            "\t".repeat((width.next_multiple_of(TAB_WIDTH) - used).div_ceil(TAB_WIDTH))
        } else {
            " ".repeat(width - used)
        }
    }

    /// Aligns the tab-terminated cells of `text`. A column spans the adjacent lines that
    /// have a cell in that position.
    pub fn format(self, text: &str) -> String {
        let lines: Vec<Vec<&str>> = text
            .split('\n')
            .map(|line| line.split('\t').collect())
            .collect();
        let mut widths: Vec<Vec<usize>> = lines.iter().map(|line| vec![0; line.len()]).collect();
        let longest = lines.iter().map(Vec::len).max().unwrap_or(0);
        // A block of one column ends where a line has no such cell, or where an
        // earlier column's block ended; since the latter implies the former,
        // looking at each column alone is enough.
        for column in 0..longest {
            let mut at = 0;
            while at < lines.len() {
                if column + 1 >= lines[at].len() {
                    at += 1;
                    continue;
                }
                let end = (at..lines.len())
                    .find(|&l| column + 1 >= lines[l].len())
                    .unwrap_or(lines.len());
                let widest = lines[at..end]
                    .iter()
                    .map(|line| line[column].chars().count() + self.padding)
                    .max()
                    .unwrap_or(0);
                for row in &mut widths[at..end] {
                    row[column] = widest.max(self.min_width);
                }
                at = end;
            }
        }
        let mut out = String::with_capacity(text.len() * 2);
        for (number, (line, widths)) in lines.iter().zip(&widths).enumerate() {
            if number > 0 {
                out.push('\n');
            }
            for (place, (cell, width)) in line.iter().zip(widths).enumerate() {
                out.push_str(cell);
                if place + 1 < line.len() {
                    out.push_str(&self.pad(cell, *width));
                }
            }
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::Layout;

    #[test]
    fn columns_end_at_tab_stops() {
        let align = |text| Layout::tabs(0, 1).format(text);
        assert_eq!(
            align("A:\n\ta\tb\n\tlonger-name\tc\n\nz"),
            "A:\n\ta\t\tb\n\tlonger-name\tc\n\nz"
        );
        assert_eq!(
            align("  -h\thelp\n  --something\tx\n"),
            "  -h\t\thelp\n  --something\tx\n"
        );
    }

    #[test]
    fn all_columns_but_the_last_are_padded() {
        let text = "NAME\tREADY\tAGE\nweb\t2/2\t5s\na-long-name\t0/1\t10d\n";
        let want =
            "NAME          READY   AGE\nweb           2/2     5s\na-long-name   0/1     10d\n";
        assert_eq!(Layout::spaces(6, 3).format(text), want);
    }

    #[test]
    fn blocks_end_where_a_line_has_no_cell() {
        let text = "Name:\tweb\nLabels:\tapp=web\nEvents:\n  Type\tReason\n  ----\t------\n";
        let want = "Name:    web\nLabels:  app=web\nEvents:\n  Type  Reason\n  ----  ------\n";
        assert_eq!(Layout::spaces(0, 2).format(text), want);
    }
}
