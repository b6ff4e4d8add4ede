module(log FOLDERS . cleaner dir format USES env wire base)
