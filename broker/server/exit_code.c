#include "broker/server/exit_code.h"

enum broker_exit exit_code_for(enum err error)
{
    ASSERT(error != ERR_NONE);
    /* ERR_IN_USE is final, because a node that kept trying would take the port or directory as soon
     * as its rightful owner restarts. */
    bool may_pass = error == ERR_IO || error == ERR_NO_SPACE || error == ERR_UNREACHABLE ||
                    error == ERR_TIMEOUT || error == ERR_BUSY;
    return may_pass ? BROKER_EXIT_FAILED : BROKER_EXIT_REFUSED;
}
