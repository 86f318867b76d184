"""Keeps customers with Redis OM, as hashes and as JSON. After each change, all queries find what a filter of the saved ones finds.

Usage: om.py HOST:PORT
"""

import struct
from types import SimpleNamespace
from typing import List

from common import DIMENSIONS, URL, distance, embed, rounds, sentence, want
from redis_om import EmbeddedJsonModel, Field, HashModel, JsonModel, KNNExpression, Migrator, VectorFieldOptions, get_redis_connection

redis = get_redis_connection(url=URL)
COSINE = VectorFieldOptions.flat(VectorFieldOptions.TYPE.FLOAT32, DIMENSIONS, VectorFieldOptions.DISTANCE_METRIC.COSINE)


class Customer(HashModel):
    email: str = Field(index=True)
    age: int = Field(index=True, sortable=True)
    bio: str = Field(index=True, full_text_search=True)

    class Meta:
        database = redis


class Address(EmbeddedJsonModel):
    city: str = Field(index=True)

    class Meta:
        database = redis


class Member(JsonModel):
    email: str = Field(index=True)
    age: int = Field(index=True, sortable=True)
    bio: str = Field(index=True, full_text_search=True)
    active: bool = Field(index=True)
    skills: List[str] = Field(index=True)
    address: Address
    embedding: list[list[float]] = Field(index=True, vector_options=COSINE)

    class Meta:
        database = redis


def customer(n):
    return Customer(email=f"user-{n}@{['a', 'b'][n % 2]}.example", age=n, bio=sentence(n))


def member(n):
    more = dict(active=n % 3 == 0, skills=[["go", "c++"], ["sql"]][n % 2], address=Address(city=["Oslo", "São Paulo", "Lima"][n % 3]))
    return Member(email=customer(n).email, age=n, bio=sentence(n), embedding=[embed(sentence(n))], **more)


def queries(model, n):
    """Returns pairs of an expression and the filter that it stands for. The number n is among the newest."""
    email = customer(n).email
    pairs = [
        (model.email == email, lambda m: m.email == email),
        ((model.email != email) & (model.age >= n - 3), lambda m: m.email != email and m.age >= n - 3),
        ((model.age < n - 5) | (model.age == n), lambda m: m.age < n - 5 or m.age == n),
        (model.email << [email, "nobody"], lambda m: m.email == email),
        (model.email.endswith("@a.example"), lambda m: m.age % 2 == 0),
        (model.bio == sentence(n), lambda m: m.age == n),
        (model.bio % "fox", lambda m: "foxes" in m.bio),
        (~(model.bio % "sing*"), lambda m: "singing" not in m.bio),
    ]
    if model is Member:
        pairs += [
            ((Member.active == True) & (Member.skills << ["c++"]), lambda m: m.active and "c++" in m.skills),
            (Member.address.city == "São Paulo", lambda m: m.address.city == "São Paulo"),
        ]
    return pairs


def described(models):
    return [(m.age, m.pk, m.email, m.bio) for m in models]


def check(model, saved, n):
    for expression, meaning in queries(model, n):
        query = model.find(expression)
        want(sorted(described(query.all())), described(filter(meaning, saved)), query.query)
    want(model.find().count(), len(saved))
    want(described(model.find().sort_by("-age").page(offset=2, limit=5)), described(saved[::-1][2:7]))
    want(described(model.find().sort_by("age").all(batch_size=8)), described(saved))
    want(model.find(model.age > n).sort_by("age").first().age, n + 1)


def check_nearest(saved, n):
    vector = embed(sentence(n))
    field = SimpleNamespace(name="embedding")  # the library wants a name, which the fields of pydantic 2 lack
    knn = KNNExpression(k=3, vector_field=field, reference_vector=struct.pack(f"<{DIMENSIONS}f", *vector))
    nearest = sorted(saved, key=lambda m: distance(vector, m.embedding[0]))
    want(described(Member.find(knn=knn).all()), described(nearest[:3]))
    want(described(Member.find(Member.age < n, knn=knn).all()), described([m for m in nearest if m.age < n][:3]))


Migrator().run()
again = Migrator()
again.detect_migrations()
want(again.migrations, [])

customers, members = [], []
for round in rounds():
    first = 12 * round
    for model, make, saved in (Customer, customer, customers), (Member, member, members):
        saved += model.add([make(first + i) for i in range(11)])
        saved.append(make(first + 11).save())
        saved[-3].update(bio="foxes everywhere")
        want(model.find(model.age < first - 8).delete(), len(saved[:-20]))
        del saved[:-20]
        check(model, saved, first + 7)
    check_nearest(members, first + 7)

# After a change of the model, the migration replaces the index, which then has the customers that were saved before.
redis.set(f"{Customer.Meta.index_name}:hash", "of an earlier model")
Migrator().run()
again.detect_migrations()
want(again.migrations, [])
want(Customer.find().count(), len(customers))
want(sorted(Member.all_pks()), sorted(m.pk for m in members))
redis.ft(Member.Meta.index_name).dropindex(delete_documents=True)
want(list(Member.all_pks()), [])
