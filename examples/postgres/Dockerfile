FROM python:3.15
RUN pip install sqlalchemy 'psycopg[binary]'
WORKDIR /app
COPY shop.py .
CMD ["python", "shop.py"]
