"""What the real compose makes of a project, and of the remedies that refusals suggest."""

import pytest

from upheld.harness.compose.config import read_inputs
from upheld.harness.compose.reading import read_project
from upheld.histories.errors import UsageError

FILES = {
    "compose.yaml": """
        services:
          api:
            extends: {file: base.yaml, service: base}
            env_file: api.env
            environment: {PRICE: $$5, QUEUE: "${QUEUE}"}
            secrets: [key]
            deploy: {replicas: 2}
            volumes: ["tray:/tray"]
          worker: {image: shop, profiles: [extra], volumes: ["tray:/tray"]}
        volumes: {tray: {}}
        secrets: {key: {file: api.env}}
    """,
    "base.yaml": r'services: {base: {image: shop, build: {dockerfile_inline: "FROM python\nCOPY . .\nCMD python a.py"}}}',
    ".env": "QUEUE=letters",
    "api.env": "MODE=fast",
    "a.py": "",
}


@pytest.mark.slow
def test_remedies_make_a_project_run(tmp_path):
    for name, text in FILES.items():
        (tmp_path / name).write_text(text)

    def read(**replace):
        options = {"images": {}, "stand_ins": (), "jobs": ()}
        return read_project([tmp_path / "compose.yaml"], replace=replace, **options)

    with pytest.raises(UsageError, match=r"(?s)secrets.*replicas.*tray"):
        read(worker={"profiles": None})
    with pytest.raises(UsageError, match=r"(?s)compose cannot read.*typo"):
        read(api={"typo": 1})
    project = read(api={"secrets": None, "deploy": None}, worker={"profiles": None, "volumes": ["/tray"]})
    variables = {"HOSTNAME": "api", "MODE": "fast", "PRICE": "$5", "QUEUE": "letters"}
    assert project.containers["api"].environment == variables
    assert project.containers["worker"].words == ("python", "a.py")
    assert set(read_inputs([tmp_path / "compose.yaml"])) == set(FILES.values()) - {""}
