room(env SOURCES env.c fs.c sync_tracker.c USES base)
