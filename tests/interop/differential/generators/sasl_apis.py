"""SCRAM administration, and SASL and token requests on a listener without SASL. ../test_sasl.py and ../authorization.py compare real logins."""
from ..scenario import Changes, generator


def pick_user(s):
    return s.usually(s.pick('alice', 'bob', 'a,b=c'), '')


def pick_mechanism(s):
    return s.usually(s.pick(1, 2), 0, 3, -1)


@generator('SaslAuthenticate', admin=0.3)
def sasl_authenticate(s):
    s.send(AuthBytes=s.pick(b'', b'\0alice\0secret'))


@generator('AlterUserScramCredentials', Changes.METADATA, configs=2)
def alter_user_scram_credentials(s):
    def upsertion():
        mechanism = pick_mechanism(s)
        return dict(Name=pick_user(s), Mechanism=mechanism, Iterations=s.usually(s.pick(4096, 16384), 4095, 16385, -1),
                    Salt=s.randbytes(16), SaltedPassword=s.randbytes(32 if mechanism == 1 else 64))
    deletions = s.pick([], s.some(lambda: dict(Name=pick_user(s), Mechanism=pick_mechanism(s))))
    upsertions = s.some(upsertion) if s.chance(0.6) else []
    # Kafka 4.4.0 can lose a user who replaces the last user of a mechanism in one request. Users outlive
    # their scenario, so the later scenarios would differ too.
    s.send(Deletions=[old for old in deletions if not any(new['Mechanism'] == old['Mechanism'] and new['Name'] != old['Name'] for new in upsertions)],
           Upsertions=upsertions)


@generator('DescribeUserScramCredentials', configs=1.5)
def describe_user_scram_credentials(s):
    s.send(Users=[dict(Name=pick_user(s)) for _ in range(s.randrange(4))] if s.chance(0.8) else None)


def pick_principal(s):
    return dict(PrincipalType=s.usually('User', 'Group'), PrincipalName=pick_user(s))


@generator('CreateDelegationToken', admin=0.3)
def create_delegation_token(s):
    s.send(OwnerPrincipalType='User', OwnerPrincipalName=s.pick(None, pick_user(s)), Renewers=s.some(lambda: pick_principal(s)), MaxLifetimeMs=-1)


@generator('RenewDelegationToken', admin=0.2)
def renew_delegation_token(s):
    s.send(Hmac=s.randbytes(s.pick(0, 64)), RenewPeriodMs=s.pick(-1, 1000))


@generator('ExpireDelegationToken', admin=0.2)
def expire_delegation_token(s):
    s.send(Hmac=s.randbytes(s.pick(0, 64)), ExpiryTimePeriodMs=s.pick(-1, 1000))


@generator('DescribeDelegationToken', admin=0.2)
def describe_delegation_token(s):
    s.send(Owners=s.pick(None, s.some(lambda: pick_principal(s))))
