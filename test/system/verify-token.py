"""Verifies a token with PyJWT, from the issuer's URL alone. Prints its claims, or the name of the error.

Usage: verify-token.py ISSUER AUDIENCE TOKEN_FILE
"""

import json
import sys
from urllib.request import urlopen

import jwt

issuer, audience, file = sys.argv[1:]
token = open(file).read()
configuration = json.load(urlopen(f"{issuer}/.well-known/openid-configuration"))
try:
    key = jwt.PyJWKClient(configuration["jwks_uri"]).get_signing_key_from_jwt(token).key
    algorithms = configuration["id_token_signing_alg_values_supported"]
    options = {"require": ["exp", "iat", "nbf", "sub", "jti"]}
    claims = jwt.decode(token, key, algorithms, options, audience=audience, issuer=issuer)
    print(jwt.get_unverified_header(token)["alg"], claims["name"], claims["network"], claims["role"])
except jwt.PyJWTError as error:
    print(type(error).__name__)
