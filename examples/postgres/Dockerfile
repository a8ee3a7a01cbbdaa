FROM python:3.13
RUN pip install sqlalchemy 'psycopg[binary]'
WORKDIR /app
COPY shop.py .
CMD ["python", "shop.py"]
