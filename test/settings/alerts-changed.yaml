# The same with another value for each setting.
lab.yaml:
  notify:
    admin:
      email:
        {
          to: [ben@example.com],
          from: n1@example.com,
          server: 'mail.example.org:25',
          starttls: false,
          caFile: other.pem,
        }
    relay: { email: { user: ben } }
    phone: { ntfy: { url: https://ntfy.example.org/lab, token: false, caFile: other.pem } }
    chat: { webhook: { url: https://chat.example.org/lab, token: false, caFile: other.pem } }
