//! Tells the administrator how to restore a damaged database that has no usable backup.

use std::path::{Path, PathBuf};
use winstorm_netbios::wins::identify;
use winstorm_serve::{
    LiveOptions, StoreFile, backup_generations, journal_path, shell_word, unused_path,
};

/// Returns the ways to go on, as paragraphs whose indented lines are shell commands.
pub(super) fn advice(options: &LiveOptions) -> String {
    let store = &options.store;
    let words = std::env::args_os().map(|word| shell_word(&word.to_string_lossy()));
    let start = Vec::from_iter(words).join(" ");

    let mut text = String::from("The database was not modified.\n");
    if let Some(backup) = &options.backup
        && !backup_generations(backup).iter().any(|path| path.exists())
    {
        text += &format!("--backup {} does not exist; check the path.\n", backup.display());
    }
    let has_intact_tables =
        StoreFile::read_only(store).is_ok_and(|file| matches!(identify(&file), Ok(Some(_))));
    if has_intact_tables {
        text += &format!(
            "\nIf you have its complete journal, put it at {} and start the server again. To go on \
             without the missing commits, start the server once with:\n  {start} --restored\n",
            journal_path(store).display()
        );
        return text;
    }

    text += "\nIf you have an intact backup, start the server with --backup and its path. The \
             server then restores the backup and the later commits in the journal.\n\n";
    text += if options.settings.partners.is_empty() {
        "Otherwise, start with an empty database. The server has no partner to get its records \
         from, so each name returns when its client refreshes it:\n"
    } else {
        "Otherwise, start with an empty database, and the server gets its records back from its \
         partners:\n"
    };
    for (file, kept) in files_to_set_aside(options) {
        let [file, kept] = [file, kept].map(|path| shell_word(&path.to_string_lossy()));
        text += &format!("  mv -- {file} {kept}\n");
    }
    text + &format!("  {start}\n")
}

/// Returns each file that keeps the server from creating a new database, with an unused name for it.
fn files_to_set_aside(options: &LiveOptions) -> Vec<(PathBuf, PathBuf)> {
    let with_new_name = |path: &Path| (path.to_path_buf(), unused_path(path, ".damaged"));
    let (store, kept) = with_new_name(&options.store);
    let journal = (journal_path(&store), journal_path(&kept));
    let mut files = vec![(store, kept), journal];
    if let Some(backup) = &options.backup {
        files.extend(backup_generations(backup).map(|path| with_new_name(&path)));
    }
    files.retain(|(file, _)| file.exists());
    files
}
