"""Formats messages for Discord and Slack. Their text may come from a guest, and must never mention anybody."""
import html

# Discord allows 2000 characters. Counting bytes stays below that, however it counts them.
MAX_BYTES = 1900
ZERO_WIDTH_SPACE = "\u200b"


def format_discord(message: dict[str, str]) -> dict[str, object]:
    """The code block keeps commands and links from being read as Markdown."""
    text = format_text(message).replace("`", "'")
    return {"content": f"```\n{text}\n```", "allowed_mentions": {"parse": []}}


def format_slack(message: dict[str, str]) -> dict[str, object]:
    """Slack's mentions are in angle brackets, such as <!channel>."""
    text = html.escape(format_text(message), quote=False)
    return {"text": text, "mrkdwn": False, "link_names": False, "unfurl_links": False, "unfurl_media": False}


def format_text(message: dict[str, str]) -> str:
    """Also breaks up @name, because compatible servers such as Mattermost ignore the options against mentions."""
    text = f"{message['title']}\n{message['text']}".replace("@", "@" + ZERO_WIDTH_SPACE)
    start = text.encode()[:MAX_BYTES].decode(errors="ignore")
    return text if start == text else start + "…"
