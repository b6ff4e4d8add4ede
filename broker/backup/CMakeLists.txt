module(backup_format FOLDERS format USES tier_format log_format metadata config env wire base)
module(backup FOLDERS . restore
  USES backup_format replica tier tier_reader tier_metadata tier_format rpc log log_format metadata config memory env wire base)
