#!/usr/bin/env bash
# Prints the maintainer of the packages as "Name <address>". Each part comes from Debian's variables (DEBFULLNAME and
# DEBEMAIL, which may hold both parts), else from Git's identity, else from the builder's account and host name.
set -u
name=${DEBFULLNAME:-} address=${DEBEMAIL:-}
both='^(.*[^ ])? *<(.*)>$'
if [[ $address =~ $both ]]; then
    name=${name:-${BASH_REMATCH[1]}} address=${BASH_REMATCH[2]}
fi
name=${name:-$(git config user.name 2>/dev/null)}
address=${address:-$(git config user.email 2>/dev/null)}
address=${address:-${EMAIL:-}}
if [ -z "$name" ] || [ -z "$address" ]; then
    login=$(id -un 2>/dev/null)
    name=${name:-$(getent passwd "$login" | cut -d : -f 5 | cut -d , -f 1)}
    name=${name:-$login}
    address=${address:-$login@$(cat /etc/mailname 2>/dev/null || uname -n)}
    echo "The packages' maintainer is '$name <$address>'. To change it, set DEBFULLNAME and DEBEMAIL." >&2
fi
printf '%s <%s>\n' "$name" "$address"
