# A private API: lists the rules of all tenant policies (common/docs/tenants.md), at most 8192. Any
# broker forwards it to the active controller. It needs DESCRIBE_CONFIGS on the cluster.
request describe_policies_request versions 0 flexible 0- key 20014
response describe_policies_response versions 0 flexible 0- key 20014
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
  warning string 0- null 0- default null  # Why some or all rules may not be enforced.
  rules []rule 0-
    prefix string 0-  # Empty for all topics.
    name string 0-
    value string 0-
    used int64 0-  # The current amount of a total, or -1 for any other rule.
