module(backup_format FOLDERS format USES tier_format log_format metadata config env old_formats wire base)
module(backup FOLDERS . restore
  USES backup_format replica tier tier_reader tier_metadata tier_format rpc log log_format metadata config memory env old_formats wire base)
