//! Tests how guesses and unread sources appear in a prediction.
