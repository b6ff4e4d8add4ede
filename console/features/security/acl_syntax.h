/* The arguments of the acl commands: a principal, and its operations, resources and hosts. */
#pragma once

extern const struct security_syntax acl_syntax;
