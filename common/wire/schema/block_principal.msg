# A private API: blocks or unblocks a principal. Any broker forwards it to the active controller. It
# needs ALTER on the cluster, and can be repeated safely. ListBlockedPrincipals shows when the nodes
# have applied the change. A failure changes nothing, and has a message fit to show:
#   POLICY_VIOLATION     it is the caller's or a node's principal, or too many are blocked
#   UNSUPPORTED_VERSION  the cluster has a node of Apache Kafka
#   INVALID_REQUEST      the principal is malformed
request block_principal_request versions 0 flexible 0- key 20016
  principal string 0-  # User:NAME
  unblock bool 0-
  validate_only bool 0-
response block_principal_response versions 0 flexible 0- key 20016
  throttle_time_ms int32 0-
  error_code int16 0-
  error_message string 0- null 0- default null
