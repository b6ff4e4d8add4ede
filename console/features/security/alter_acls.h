/* The part of the acl commands that other plans with ACLs share; see alter_security.h. */
#pragma once

#include "console/core/engine/action_plan.h"

/* Adds warnings about the rows from `first` on, which must be ACLs. Returns true if the operator
 * may lose the right to manage ACLs. */
bool alter_acls_review(struct action_plan *plan, int first, const struct model *m);
