/* Kafka's access control entries (KIP-11, KIP-290): their codes, names, validation and filters.
 * acl_index.h decides requests. The broker and the console share both. */
#pragma once

#include "common/wire/wire.h"

/* In a filter, this code matches every resource type, pattern type, operation or permission. */
enum { ACL_ANY = 1 };

enum acl_resource_type {
    ACL_TOPIC = 2,
    ACL_GROUP,
    ACL_CLUSTER,
    ACL_TRANSACTIONAL_ID,
    ACL_DELEGATION_TOKEN,
    ACL_USER,
    ACL_RESOURCE_TYPES
};

/* ACL_MATCH occurs only in filters, and selects every pattern that covers the resource name. */
enum acl_pattern_type { ACL_MATCH = 2, ACL_LITERAL, ACL_PREFIXED, ACL_PATTERN_TYPES };

enum acl_operation {
    ACL_ALL = 2,
    ACL_READ,
    ACL_WRITE,
    ACL_CREATE,
    ACL_DELETE,
    ACL_ALTER,
    ACL_DESCRIBE,
    ACL_CLUSTER_ACTION,
    ACL_DESCRIBE_CONFIGS,
    ACL_ALTER_CONFIGS,
    ACL_IDEMPOTENT_WRITE,
    ACL_CREATE_TOKENS,
    ACL_DESCRIBE_TOKENS,
    ACL_TWO_PHASE_COMMIT,
    ACL_OPERATIONS
};

enum acl_permission_type { ACL_DENY = 2, ACL_ALLOW, ACL_PERMISSION_TYPES };

/* The name of the only resource of type ACL_CLUSTER. */
#define ACL_CLUSTER_NAME ((struct wire_str){"kafka-cluster", sizeof "kafka-cluster" - 1})

/* An ACL, or a filter for ACLs. The struct does not own its strings, and the codes may be invalid.
 * Only a filter has NULL strings, which match everything. */
struct acl {
    struct uuid id; /* The id in the metadata log, or zero. */
    int8_t resource_type;
    int8_t pattern_type;
    int8_t operation;
    int8_t permission_type;
    const char *resource_name; /* The literal name "*" covers every resource of the type. */
    const char *principal;     /* Such as "User:alice". "User:*" covers every principal. */
    const char *host;          /* "*", an IP address or a CIDR range. */
};

/* Builds a filter from a DescribeAcls request, or from an element of a DeleteAcls request. */
#define ACL_FILTER_OF(arena, from)                                                                 \
    ((struct acl){.resource_type = (from)->resource_type_filter,                                   \
                  .pattern_type = (from)->pattern_type_filter,                                     \
                  .operation = (from)->operation,                                                  \
                  .permission_type = (from)->permission_type,                                      \
                  .resource_name = wire_str_dup((arena), (from)->resource_name_filter),            \
                  .principal = wire_str_dup((arena), (from)->principal_filter),                    \
                  .host = wire_str_dup((arena), (from)->host_filter)})

/* These functions return the names that kafka-acls accepts, such as "DescribeConfigs", or
 * "Unknown". */
const char *acl_resource_type_name(int code);
const char *acl_operation_name(int code);
/* Describes an ACL, as in "Allow User:alice from * to Read Topic:PREFIXED:orders". */
char *acl_format(const struct acl *acl, struct arena *arena);

/* These functions return NULL if the ACL may be created, or if the filter has only known codes.
 * Otherwise they return a static message. Source: Kafka 4.4.0's AclControlManager. */
const char *acl_validate(const struct acl *acl);
const char *acl_validate_filter(const struct acl *filter);
/* Returns a static message if an ACL or filter has the code UNKNOWN (0), otherwise NULL. Such an
 * element fails its whole request. Source: Kafka 4.4.0's DescribeAclsRequest, CreateAclsRequest and
 * DeleteAclsRequest, which treat other undefined codes element by element. */
const char *acl_check_unknown(const struct acl *acl);
/* Applies a filter. Principals and hosts are compared as text, without wildcards or ranges. */
bool acl_filter_matches(const struct acl *filter, const struct acl *acl);

/* Returns true if the ACL applies to the operation. Allowing Read, Write, Delete or Alter also
 * allows Describe, and allowing AlterConfigs also allows DescribeConfigs. Denials imply nothing. */
bool acl_covers_operation(const struct acl *acl, enum acl_operation operation);

/* A range of IP addresses, or a single address. An IPv4-mapped IPv6 address counts as IPv4. */
struct acl_network {
    uint8_t bytes[16];
    uint8_t size; /* 4 or 16, or 0 if the text was invalid */
    uint8_t prefix_bits;
};

/* Parses ADDRESS[/BITS], ignoring an IPv6 zone. Host names are invalid and are never resolved. */
struct acl_network acl_network_parse(const char *text);
/* Returns false if either argument is invalid or if their address families differ. */
bool acl_network_contains(const struct acl_network *range, const struct acl_network *address);
