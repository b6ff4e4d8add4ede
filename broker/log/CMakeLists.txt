room(log
  SOURCES aside.c append.c checkpoint.c clean.c cleaner.c close.c commit.c cut.c dir.c dir_checkpoints.c dir_open.c epochs.c files.c index.c inspect.c keymap.c known.c lend.c load.c log.c
    lookup.c make.c producers.c queue.c read.c batch_rewrite.c validator.c timestamp_check.c recents.c recover.c remove.c replay.c retention.c roll.c room.c save_epochs.c scan.c
    segment.c snapshot.c synced.c task.c text.c txns.c
  USES env wire base)
