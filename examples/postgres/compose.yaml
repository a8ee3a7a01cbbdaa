services:
  db:
    image: postgres:15
    environment:
      POSTGRES_USER: shop
      POSTGRES_PASSWORD: example
    volumes:
      - ./shop.sql:/docker-entrypoint-initdb.d/shop.sql:ro
    healthcheck:
      test: pg_isready -h localhost -U shop
      interval: 1s

  shop:
    build: .
    environment:
      DATABASE_URL: postgresql+psycopg://shop:example@db/shop
      VERSION: corrected
    ports:
      - 8000:8000
    healthcheck:
      test: curl --fail http://localhost:8000/
    depends_on:
      db:
        condition: service_healthy
