# Writes the C file OUTPUT, which defines version_string() for RELEASE and for COMMIT, by default the commit in
# SOURCE_DIR. It runs in every build, and leaves the file alone if the commit is the same.

# "git archive" replaces this placeholder with the commit (see .gitattributes).
set(commit "$Format:%H$")
if(NOT "${COMMIT}" STREQUAL "")
  set(commit ${COMMIT})
elseif(commit MATCHES "Format" AND EXISTS ${SOURCE_DIR}/.git)
  execute_process(COMMAND git -C ${SOURCE_DIR} rev-parse HEAD
    OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()
set(version ${RELEASE})
if(commit MATCHES "^[0-9a-f]+$")
  string(SUBSTRING ${commit} 0 8 commit)
  string(APPEND version "+${commit}")
endif()
file(CONFIGURE OUTPUT ${OUTPUT} CONTENT [[
#include "common/base/version.h"

const char *version_string(void)
{
    return "@version@";
}
]] @ONLY)
