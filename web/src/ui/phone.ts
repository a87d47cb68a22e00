// Whether the window has the width of a phone, as in cards.css.

import { useEffect, useState } from "preact/hooks";

const PHONE = "(max-width: 640px)";

export function usePhone(): boolean {
  const [isPhone, setPhone] = useState(() => matchMedia(PHONE).matches);
  useEffect(() => {
    const media = matchMedia(PHONE);
    const update = () => setPhone(media.matches);
    update();
    media.addEventListener("change", update);
    return () => media.removeEventListener("change", update);
  }, []);
  return isPhone;
}
