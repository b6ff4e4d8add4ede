/* What other features may use of this one. */
#pragma once

#include "console/features/security/alter_acls.h"
#include "console/features/security/alter_security.h"
#include "console/features/security/kinds.h"
#include "console/features/security/policy_preview.h"
#include "console/features/security/security_syntax.h"
