# Writes the C file OUTPUT, which defines version_string() for the commit in SOURCE_DIR. It runs in every build, and
# leaves the file alone if the commit is the same.
set(suffix "")
if(EXISTS ${SOURCE_DIR}/.git)
  execute_process(COMMAND git -C ${SOURCE_DIR} rev-parse --short=8 HEAD
    OUTPUT_VARIABLE commit OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(commit MATCHES "^[0-9a-f]+$")
    set(suffix "+${commit}")
  endif()
endif()
file(CONFIGURE OUTPUT ${OUTPUT} CONTENT [[
#include "common/base/version.h"

const char *version_string(void)
{
    return BARNABAS_VERSION "@suffix@";
}
]] @ONLY)
