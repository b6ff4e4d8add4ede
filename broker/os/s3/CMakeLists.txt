module(s3 USES http_store aws env base)
